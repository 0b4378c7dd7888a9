"""Follows a run in the log."""

from dataclasses import dataclass
from typing import Protocol

from coppice.model import ModelFold, newest_checkpoint
from coppice.records import Record
from coppice.refused import Refused
from coppice.relay import END, START, WAIT, Entry, Log

SLACK_MILLIS = 60_000  # the brokers' clocks may differ
MOST_VOID_ROUNDS = 3  # in a row; then a private run opens no more

# Schemas come from the relay, which may be newer. Every new field of a definition is optional; these are today's.
KNOWN_SETTINGS = frozenset(f"{record}.{field}" for record, fields in {
    "TrainingRun": "initialPruning shardValues checkpointEvery initialSeed start signatures trustedKeys privacy model"
                   " data algorithm",
    "LocalTraining": "learningRateDecay serverLearningRate classWeights serverOptimiser weights weightDecay"
                     " longSums clip",
    "Participation": "participants",
    "PruningPolicy": "maxDensity importance targetDensity decisions importanceShare targetCost",
    "Evaluation": "patience",
    "CostCoefficients": "fleetQuantile",
    "TrustedKey": "partner voucher vouchedUntil",
    "Privacy": "epsilon",
    "Encodings": "bits",
    "ModelDefinition": "onnx from builtIn",
    "TensorDefinition": "pruned",
    "DataDefinition": "label shares columns ignored leftOut pictureSize pictureColours pictureFit targetMean"
                      " targetDeviation targetUnit",
    "DataColumn": "mean deviation fill values ramps",
}.items() for field in fields.split())


@dataclass(frozen=True)
class Run:
    """A run's definition, and where its records are."""

    definition: Record
    digest: bytes  # of the definition
    partition: int  # the same in all topics by run
    since: int  # no record of the run is older
    unknown: frozenset[str] = frozenset()  # its settings that only a newer version knows

    @property
    def id(self) -> str:
        return str(self.definition["runId"])

    @property
    def last_round(self) -> int:
        return int(self.definition["rounds"]) - 1

    @property
    def is_private(self) -> bool:
        return bool(self.definition["privacy"])

    @property
    def has_differential_privacy(self) -> bool:
        """Whether it protects single records with differential privacy."""
        return self.is_private and self.definition["privacy"].get("epsilon") is not None

    @property
    def partners(self) -> dict[str, bytes]:
        """The keys of a private run's partners."""
        partners = self.definition["privacy"]["partners"] if self.is_private else []
        return {partner["name"]: partner["publicKey"] for partner in partners}

    @property
    def keepers(self) -> dict[str, bytes]:
        """The keys of those partners that run a keeper."""
        return {name: key for name, key in self.partners.items() if name in self.definition["privacy"]["keepers"]}

    def place(self, topic: str) -> str:
        return f"{topic}-{self.partition}"

    def is_evaluated(self, number: int) -> bool:
        """Whether the model is tested after a round; before the first one, too."""
        return number < 0 or number % self.definition["evaluation"]["every"] == 0 or number == self.last_round

    def decides_mask_after(self, number: int) -> bool:
        decisions = self.definition["pruning"]["decisions"]
        return bool(decisions) and number in range(decisions["first"], decisions["last"] + 1, decisions["every"])


def read_run(log: Log, entry: Entry) -> Run:
    newest = log.own_schema("runs")
    written = log.schema_of(entry.value)
    definition = written.decode(entry.value, newest)
    unknown = frozenset(written.changed(written.decode(entry.value))) - KNOWN_SETTINGS
    return Run(definition, newest.digest(definition), entry.partition, entry.timestamp - SLACK_MILLIS, unknown)


class Runs:
    """All runs, and how they stand. It reads definitions and the ledger, but no models."""

    def __init__(self, log: Log) -> None:
        self.log = log
        self.positions = log.offsets(log.places("runs") + log.places("rounds"), START)
        self.defined: set[str] = set()
        self.begun: set[str] = set()
        self.stopped: set[str] = set()
        self.finished: set[str] = set()
        self.void_rounds: dict[str, int] = {}

    def read_on(self) -> list[Run]:
        """Reads all that is there now. Returns the new runs, the oldest first."""
        new = []
        ends = self.log.offsets(list(self.positions), END)
        while any(self.positions[place] < end for place, end in ends.items()):
            entries, self.positions = self.log.fetch(self.positions, 1)
            self.check()
            for entry in entries:
                if entry.topic == "rounds":
                    self.note(entry, *self.log.decode(entry)["event"])
                elif entry.key not in self.defined:
                    self.defined.add(entry.key)
                    new.append(read_run(self.log, entry))
        return sorted(new, key=lambda run: run.since)

    def check(self) -> None:
        """Raises if the positions are no longer valid."""

    def note(self, entry: Entry, kind: str, event: Record) -> None:
        run = entry.key
        if kind == "RoundOpened":
            self.begun.add(run)
        elif kind == "RoundClosed":
            self.void_rounds[run] = self.void_rounds.get(run, 0) + 1 if event.get("voided") else 0
        elif kind == "RunStopped" and not event.get("finishes"):
            self.stopped.add(run)
        elif kind in ("RunStopped", "RunResumed"):
            self.stopped.discard(run)
        elif kind == "RunFinished":
            self.finished.add(run)

    def is_halted(self, run: Run) -> bool:
        """Whether it opens no round, whatever its partners do."""
        return run.id in self.stopped or self.void_rounds.get(run.id, 0) >= MOST_VOID_ROUNDS


def no_model(run: str, rounds: int) -> Refused:
    """Why the log has no model of a run that was finished after so many rounds."""
    if not rounds:
        return Refused(f"Run {run} was finished before a round closed, so it has no model.")
    return Refused(f"Run {run} is archived, so the log no longer has its model: ask the operator for its bundle.")


class Listener(Protocol):
    """Gets what happens in a run, in the order of the ledger."""

    def happened(self, kind: str, event: Record, digest: bytes) -> None: ...

    def folded(self, number: int) -> None: ...


class Follower:
    """Reads ledger and masks from the start of a run, then the newest checkpoint, and the aggregates after it."""

    def __init__(self, log: Log, run: Run, listener: Listener) -> None:
        self.log = log
        self.run = run
        self.listener = listener
        self.fold: ModelFold | None = None
        self.masks: dict[int, Record] = {}
        self.closed: dict[int, Record] = {}
        self.checkpoints: list[Record] = []
        self.positions: dict[str, int] = {}
        self.ends: dict[str, int] = {}
        self.finished: Record | None = None
        self.final_ends: dict[str, int] = {}  # all records of a finished run are before these
        self.bytes_read = 0  # of models and masks
        newest = log.newest(log.places("checkpoints"), run.since, run.id)
        self.follow([run.place("rounds"), run.place("masks"), *log.places("checkpoints")])
        self.positions |= newest

    def follow(self, places: list[str]) -> None:
        self.positions |= self.log.offsets(places, self.run.since)
        self.ends |= self.log.offsets(places, END)

    def has_read_history(self) -> bool:
        """Whether everything was read that was there at the start."""
        return self.fold is not None and self.is_at_end()

    def is_at_end(self) -> bool:
        return all(self.positions[place] >= end for place, end in self.ends.items())

    def poll(self, wait: float = WAIT) -> None:
        """Reads and folds new records. Waits if there are none."""
        entries, self.positions = self.log.fetch(self.positions, wait if self.is_at_end() else 1, self.run.id)
        for entry in entries:
            if entry.key.split("/")[0] == self.run.id:
                self.take(entry)
        if self.fold is None and self.is_at_end():
            self.begin()
        while self.fold and self.fold.advance():
            self.listener.folded(self.fold.round - 1)
        if self.finished:
            self.expect_model(self.finished["rounds"])

    def expect_model(self, rounds: int) -> None:
        """Refuses to wait for a last model that will never come."""
        if not rounds:
            raise no_model(self.run.id, rounds)
        if not self.fold or self.fold.round < rounds:
            if self.final_ends.keys() != self.positions.keys():
                self.final_ends = self.log.offsets(list(self.positions), END)
            if all(self.positions[place] >= end for place, end in self.final_ends.items()):
                raise no_model(self.run.id, rounds)

    def take(self, entry: Entry) -> None:
        record, schema = self.log.decode(entry), self.log.schema_of(entry.value)
        if entry.topic == "rounds":
            kind, event = record["event"]
            digest = schema.event_digest(self.run.id, kind, event)
            if self.is_genuine(entry, event.get("digest", digest), digest):
                if kind == "RoundClosed":
                    self.closed[event["round"]] = event
                elif kind == "RunFinished":
                    self.finished = event
                self.listener.happened(kind, event, digest)
            return
        self.bytes_read += len(entry.value)
        if self.is_genuine(entry, record["digest"], schema.digest(record)):
            if entry.topic == "masks":
                self.masks.setdefault(record["version"], record)
            elif entry.topic == "checkpoints":
                self.checkpoints.append(record)
            elif self.fold:
                self.fold.add(record)

    def is_genuine(self, entry: Entry, stated: bytes, digest: bytes) -> bool:
        if stated != digest:
            print(
                f"{entry.topic}-{entry.partition}, offset {entry.offset}: ignored, because its digest does not match.",
                flush=True)
        return stated == digest

    def begin(self) -> None:
        """Starts from the newest complete checkpoint, if there is one."""
        shards = newest_checkpoint(self.checkpoints, self.masks)
        if not shards:
            return
        for place in self.log.places("checkpoints"):
            del self.positions[place], self.ends[place]
        self.checkpoints.clear()
        self.follow(self.log.places("aggregates"))
        for place, offset in zip(self.log.places("aggregates"), shards[0]["aggregatePositions"], strict=True):
            self.positions[place] = max(self.positions[place], offset)
        self.fold = ModelFold(self.run.definition, shards, self.masks, self.closed)
