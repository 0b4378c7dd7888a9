"""The sets of partners that an owner has agreed to. Sums with and without a partner show what that partner adds."""

import base64
from pathlib import Path

from coppice.partner import write_secret
from coppice.refused import Refused

Keys = dict[str, bytes]  # by partner


class Sets:
    """Reads its files at each use, because 'coppice join' may answer in another terminal."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def answer(self, partners: Keys) -> str | None:
        """The last yes or no."""
        answers = [answer for answer, keys in self._lines() if keys == partners and answer != "known"]
        return answers[-1] if answers else None

    def absence(self, partners: Keys, has_noise: bool = False) -> str | None:
        """The reason for the operator, unless the owner has agreed. With noise, it is enough to know everybody."""
        answer = self.answer(partners) or ("yes" if has_noise and self.knows(partners) else None)
        return None if answer == "yes" else "DECLINED" if answer else "UNANSWERED"

    def knows(self, partners: Keys) -> bool:
        """Whether all these keys were compared by phone."""
        return partners.items() <= self._compared()

    def shown_by(self, partners: Keys) -> list[str]:
        """For each agreed set, the names in which this one differs."""
        return sorted({
            ", ".join(sorted({name for name, _ in keys.items() ^ partners.items()}))
            for _, keys in self._lines() if self.answer(keys) == "yes"})

    def former(self, partners: Keys) -> list[tuple[str, bytes]]:
        """The compared keys that are not in this set."""
        return sorted(self._compared() - partners.items())

    def _compared(self) -> set[tuple[str, bytes]]:
        return set(self._newest().items()).union(*(keys.items() for answer, keys in self._lines() if answer != "no"))

    def remember(self, answer: str, partners: Keys) -> None:
        """The answer is yes, no, or known: the keys were compared, but nothing was agreed."""
        self._write("sets.txt", "Your answers about sets of partners. The last yes or no counts.", [
            " ".join([said, *written(keys, ":")]) for said, keys in [*self._lines(), (answer, partners)]])
        if answer != "no":
            newest = written(self._newest() | partners, " ")
            self._write("partners.txt", "Partners whose keys were compared by phone.", newest)

    def _lines(self) -> list[tuple[str, Keys]]:
        if not (self.directory / "sets.txt").exists():  # earlier versions knew only one set
            return [("yes", self._newest())] if self._read("consent") == [["yes"]] else []
        return [
            (answer, self._keys("sets.txt", [pair.split(":") for pair in pairs]))
            for answer, *pairs in self._read("sets.txt")]

    def _newest(self) -> Keys:
        return self._keys("partners.txt", self._read("partners.txt"))

    def _keys(self, file: str, pairs: list[list[str]]) -> Keys:
        try:
            return {name: base64.b64decode(key, validate=True) for name, key in pairs}
        except ValueError:
            raise Refused(f"{self.directory / file} is damaged: empty it, and you will be asked again.") from None

    def _read(self, file: str) -> list[list[str]]:
        path = self.directory / file
        lines = path.read_text(errors="replace").splitlines() if path.exists() else []
        return [line.split() for line in lines if line.strip()[:1] not in ("", "#")]

    def _write(self, file: str, comment: str, lines: list[str]) -> None:
        write_secret(self.directory / file, "\n".join([f"# {comment}", *lines, ""]).encode())


def written(partners: Keys, separator: str) -> list[str]:
    return [name + separator + base64.b64encode(key).decode() for name, key in sorted(partners.items())]
