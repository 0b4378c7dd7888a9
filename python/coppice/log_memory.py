"""Notices a log that went back, as after a restored backup."""

import re
from pathlib import Path

from coppice.partner import write_secret
from coppice.records import Record
from coppice.relay import END, Entry, Log, RelayError
from coppice.run import Runs

FOLLOWED = ("runs", "rounds", "submissions", "aggregates", "masks")
SEALS = {"RunAccepted": "definitionDigest", "RoundClosed": "digest", "RunFinished": "digest"}


class WentBackError(Exception):
    """All positions in the log are void."""


class LogMemory(Runs):
    """A file has the newest seal of each run. A run is lost while the ledger lacks that seal."""

    def __init__(self, log: Log, directory: Path) -> None:
        super().__init__(log)
        self.path = directory / "runs.txt"
        text = self.path.read_text(errors="replace") if self.path.exists() else ""
        self.lines = [line.split() for line in text.splitlines() if line.strip()[:1] not in ("", "#")]
        self.seals = {run: rest[0] if rest else "damaged" for run, *rest in self.lines}
        self.lost = set(self.seals)
        self.growing: set[str] = set()  # their ledger has led to the known seal, so the next one may replace it
        self.offsets: dict[int, dict[str, int]] = {}  # by time, as of the last check
        self.newest_time = 0

    def check(self) -> None:
        """The offset of a time never falls. That exposes a log that has grown past its old end, too."""
        places = [place for topic in FOLLOWED for place in self.log.places(topic)]
        following = {time: self.log.offsets(places, time) for time in (END, self.newest_time + 1)}
        for time, before in self.offsets.items():
            now = following.get(time) or self.log.offsets(places, time)
            if any(now[place] < before[place] for place in places):
                raise WentBackError
        self.offsets = following

    def note(self, entry: Entry, kind: str, event: Record) -> None:
        super().note(entry, kind, event)
        run, self.newest_time = entry.key, max(self.newest_time, entry.timestamp)
        if kind in SEALS and re.fullmatch("[a-z0-9-]+", run):
            seal = event[SEALS[kind]].hex()
            if kind == "RunAccepted":
                self.growing.discard(run)
            if run in self.growing or self.seals.get(run, seal) == seal:
                self.seals[run] = seal
                self.growing.add(run)
                self.lost.discard(run)
            if kind == "RunFinished":
                self.growing.discard(run)

    def tell(self) -> None:
        """Tells owner and operator what is lost. Call it when the whole ledger is read."""
        if news := self.lost - {run for run, *rest in self.lines if rest[1:] == ["lost"]}:
            print(
                f"The log went back: it lacks what you have seen of {', '.join(sorted(news))}. Ask the operator why."
                " You stay out of runs with these names, and continue with all others.", flush=True)
        try:
            self.log.relay.ask("PUT", "/v1/lost", "\n".join(sorted(self.lost)).encode())
        except RelayError as e:
            if e.status != 404:  # an older relay
                raise

    def save(self) -> None:
        lines = [[run, seal, "lost"] if run in self.lost else [run, seal] for run, seal in sorted(self.seals.items())]
        if lines != self.lines:
            text = "".join(" ".join(words) + "\n" for words in lines)
            write_secret(self.path, f"# The newest seal that you have seen of each run.\n{text}".encode())
            self.lines = lines
