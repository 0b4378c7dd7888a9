"""The sets of partners that an owner has agreed to. Sums with and without a partner show what that partner adds."""

import base64
import threading
from collections.abc import Iterable
from pathlib import Path

from coppice.partner import write_secret
from coppice.refused import Refused
from coppice.run import Run

Keys = dict[str, bytes]  # by partner
Key = tuple[str, bytes]
WRITING = threading.Lock()


class Sets:
    """Reads its files at each use, because 'coppice join' may answer in another terminal."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def answer(self, partners: Keys) -> str | None:
        """The last yes or no."""
        answers = [answer for answer, keys in self._lines() if keys == partners.items() and answer in ("yes", "no")]
        return answers[-1] if answers else None

    def absence(self, partners: Keys, has_differential_privacy: bool = False) -> str | None:
        """The reason for the operator, unless the owner has agreed.

        With differential privacy, it is enough to know everybody.
        """
        if self.retired(partners):
            return "RETIRED"
        answer = self.answer(partners) or ("yes" if has_differential_privacy and self.knows(partners) else None)
        return None if answer == "yes" else "DECLINED" if answer else "UNANSWERED"

    def distrust(self, keepers: Keys) -> str | None:
        """The reason for the operator, unless the owner relies on these keepers. Further ones do no harm."""
        for answer, keys in reversed(self._lines()):
            if answer == "rely" and keys and keys <= keepers.items():
                return None
            if answer == "distrust" and keys == keepers.items():
                return "DECLINED"
        return "UNANSWERED"

    def rely(self, agrees: bool, keepers: Keys) -> None:
        self._append("rely" if agrees else "distrust", set(keepers.items()))

    def knows(self, partners: Keys) -> bool:
        """Whether all these keys were compared by phone."""
        return partners.items() <= self.compared()

    def _replaced(self) -> set[Key]:
        """Keys whose partner has a newer one that the owner has agreed to. They never come back."""
        lines = self._lines()
        known = [key for answer, keys in lines if answer in ("yes", "known") for key in keys]
        agreed = {key for answer, keys in lines if answer == "yes" for key in keys}
        return {older for newer in agreed for older in known[:known.index(newer)] if older[0] == newer[0]}

    def _retired(self) -> set[Key]:
        gone: set[Key] = set()
        for answer, keys in self._lines():
            gone = gone | keys if answer == "gone" else gone - keys if answer == "yes" else gone
        return gone | self._replaced()

    def retired(self, partners: Keys) -> Keys:
        """Those of these keys that are replaced or withdrawn. Only a later yes brings back a withdrawn one."""
        return dict(sorted(partners.items() & self._retired()))

    def about_retired(self, run: Run) -> str:
        names = ", ".join(self.retired(run.partners))
        return f"You stay out of run {run.id}: it has replaced or withdrawn keys of {names}."

    def may_ask(self, partners: Keys, listed: Keys) -> bool:
        """Whether a yes could count: no key is replaced, and withdrawn ones are invited again."""
        return not partners.items() & self._replaced() and self.retired(partners).items() <= listed.items()

    def retire(self, keys: set[Key]) -> None:
        if gone := keys - self._retired():
            self._append("gone", gone)

    def note_earlier_departures(self, runs: list[Run]) -> None:
        """Earlier versions noted none. But the last yes shows them, unless the log still explains it."""
        known = self.compared()
        last = next((keys for answer, keys in reversed(self._lines()) if answer == "yes"), known)
        if not any(
                run.is_private and run.partners.items() >= last and run.definition["privacy"]["quorum"] <= len(last)
                for run in runs):
            self.retire(known - last)

    def shown_by(self, partners: Keys) -> list[str]:
        """For each agreed set, the names in which this one differs."""
        return sorted({
            ", ".join(sorted({name for name, _ in keys ^ partners.items()}))
            for _, keys in self._lines() if self.answer(dict(keys)) == "yes"})

    def former(self, partners: Keys) -> list[Key]:
        """The compared keys that are not in this set."""
        return sorted(self.compared() - partners.items())

    def compared(self) -> set[Key]:
        return set(self._newest().items()).union(*(keys for answer, keys in self._lines() if answer != "no"))

    def remember(self, answer: str, partners: Keys) -> None:
        """The answer is yes, no, or known: the keys were compared, but nothing was agreed."""
        self._append(answer, set(partners.items()))
        if answer != "no":
            newest = written((self._newest() | partners).items(), " ")
            self._write("partners.txt", "Partners whose keys were compared by phone.", newest)

    def _append(self, answer: str, partners: set[Key]) -> None:
        with WRITING:
            self._write("sets.txt", "Your answers about sets of partners. The last yes or no counts.", [
                " ".join([said, *written(keys, ":")]) for said, keys in [*self._lines(), (answer, partners)]])

    def _lines(self) -> list[tuple[str, set[Key]]]:
        """A line about former partners may have several keys of one name."""
        if not (self.directory / "sets.txt").exists():  # earlier versions knew only one set
            return [("yes", set(self._newest().items()))] if self._read("consent") == [["yes"]] else []
        return [
            (answer, self._keys("sets.txt", [pair.split(":") for pair in pairs]))
            for answer, *pairs in self._read("sets.txt")]

    def _newest(self) -> Keys:
        return dict(self._keys("partners.txt", self._read("partners.txt")))

    def _keys(self, file: str, pairs: list[list[str]]) -> set[Key]:
        try:
            return {(name, base64.b64decode(key, validate=True)) for name, key in pairs}
        except ValueError:
            raise Refused(f"{self.directory / file} is damaged: empty it, and you will be asked again.") from None

    def _read(self, file: str) -> list[list[str]]:
        path = self.directory / file
        lines = path.read_text(errors="replace").splitlines() if path.exists() else []
        return [line.split() for line in lines if line.strip()[:1] not in ("", "#")]

    def _write(self, file: str, comment: str, lines: list[str]) -> None:
        write_secret(self.directory / file, "\n".join([f"# {comment}", *lines, ""]).encode())


def written(partners: Iterable[Key], separator: str) -> list[str]:
    return [name + separator + base64.b64encode(key).decode() for name, key in sorted(partners)]
