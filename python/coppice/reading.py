"""Reads runs: through a relay, or from files that 'coppice audit export' has written."""

import json
import os
from collections.abc import Iterator
from datetime import datetime, timezone
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

import fastavro
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from coppice.model import ModelFold, newest_checkpoint
from coppice.partner import read_properties
from coppice.records import Record, named_event
from coppice.refused import Refused
from coppice.relay import START, Log, Relay
from coppice.run import no_model, read_run
from coppice.table import Table, encode
from coppice.trainer import figures
from coppice.work import distorting_weights

if TYPE_CHECKING:
    import pandas as pd
    import torch


class Evidence(Protocol):
    """Where the records of runs are."""

    def runs(self) -> list[Record]: ...

    def records(self, run: str, topic: str) -> Iterator[Record]: ...


class RelayedLog:
    """The log of an installation, as a partner sees it."""

    def __init__(self, directory: Path) -> None:
        properties = read_properties(directory / "relay.properties")
        key = load_pem_private_key((directory / properties["relay.key"]).read_bytes(), None)
        assert isinstance(key, Ed25519PrivateKey)
        self.log = Log(Relay(
            properties["bootstrap.servers"], properties["relay.partner"], key, properties.get("relay.certificate"),
            properties.get("relay.proxy")), directory)

        entries = self.log.read(self.log.offsets(self.log.places("runs"), START))
        self.found = {entry.key: read_run(self.log, entry) for entry in sorted(entries, key=lambda e: e.timestamp)}

    def runs(self) -> list[Record]:
        return [run.definition for run in self.found.values()]

    def records(self, run: str, topic: str) -> Iterator[Record]:
        for entry in self.log.read(self.log.offsets(self.log.places(topic), self.found[run].since), run):
            if entry.key.split("/")[0] == run:
                yield self.log.decode(entry)


class Bundle:
    """The evidence of one run as files."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.manifest = json.loads((directory / "manifest.json").read_text())

    def runs(self) -> list[Record]:
        return [run for run in self.records(self.manifest["run"], "runs") if run["runId"] == self.manifest["run"]]

    def records(self, run: str, topic: str) -> Iterator[Record]:
        for file in self.manifest["files"]:
            if file["topic"] == topic:
                with (self.directory / file["name"]).open("rb") as avro:
                    for entry in fastavro.reader(avro, return_record_name=True, return_record_name_override=True):
                        assert isinstance(entry, dict)
                        if entry["value"]:
                            yield named_event(entry["value"])


class OpenedRun:
    """What happened in a run, as data frames, and its model. Without pandas, the frames raise Refused."""

    def __init__(self, evidence: Evidence, definition: Record) -> None:
        self.evidence = evidence
        self.definition = definition
        self.id = str(definition["runId"])

    def __repr__(self) -> str:
        return f"run {self.id}"

    def events(self, topic: str, kind: str) -> list[Record]:
        events = (record["event"] for record in self.evidence.records(self.id, topic))
        return [event for name, event in events if name == kind]

    @property
    def rounds(self) -> "pd.DataFrame":
        """The closed rounds."""
        return frame("round", [
            {"round": closed["round"], "closed": moment(closed["closedAt"]), "reason": closed["reason"],
             "contributors": [contributor["agentId"] for contributor in closed["contributors"]],
             "mask": closed["maskVersion"]}
            for closed in self.events("rounds", "RoundClosed")])

    @property
    def masks(self) -> "pd.DataFrame":
        """The masks, with the first round under each."""
        return frame("mask", [
            {"mask": mask["version"], "round": mask["effectiveRound"], "density": mask["density"],
             "parameters": mask["activeParameters"]}
            for mask in self.evidence.records(self.id, "masks")])

    @property
    def figures(self) -> "pd.DataFrame":
        """How good the model was after each round that was evaluated."""
        return frame("round", [
            {**{name: evaluated[name] for name in ("round", "evaluator", "samples", "loss", "density")},
             **figures(evaluated["accuracy"], evaluated.get("answers"))}
            for evaluated in self.events("metrics", "RoundEvaluated")])

    def predict(self, model: "torch.nn.Module", table: Table) -> "torch.Tensor":
        """A model's outputs for a raw table, [rows, outputs]. Leaves the model in eval mode.

        Raises Refused if the run has no columns, or the table lacks one.
        """
        import torch

        try:
            inputs = torch.from_numpy(encode(table, self.definition))
        except ValueError as e:
            raise Refused(f"Your data do not fit run {self.id}: {e}.") from None
        with torch.no_grad():
            outputs: torch.Tensor = model.eval()(inputs.to(next(model.parameters(), inputs).device))
        return outputs

    def probabilities(self, logits: "torch.Tensor") -> "torch.Tensor":
        """The probability of each class, [samples, classes], corrected for the run's class weights.

        logits -- of its model before the softmax, [samples, classes]; or one per sample, before a sigmoid
        """
        import torch

        logits = logits.reshape(len(logits), -1)
        if logits.shape[1] == 1:
            logits = torch.cat([torch.zeros_like(logits), logits], 1)
        return (logits - logits.new_tensor(distorting_weights(self.definition) or [1]).log()).softmax(1)

    def load(self, model: "torch.nn.Module", after: int | None = None) -> "dict[str, torch.Tensor]":
        """Gives a network the newest weights of the run, or those after a round. Returns its state_dict.

        Raises Refused if the run has another network, or if the log has no model of that round.
        """
        from coppice.training import Network

        if not self.definition.get("model"):
            raise Refused(f"Run {self.id} has a network of Coppice: get it with 'coppice model export {self.id}'.")
        network = Network(model)
        fault = network.arrange(self.definition["model"]["tensors"])
        if fault:
            raise Refused(f"This is not the network of run {self.id}: {fault}.")
        rounds = next((finished["rounds"] for finished in self.events("rounds", "RunFinished")), None)
        masks = {mask["version"]: mask for mask in self.evidence.records(self.id, "masks")}
        closed = {event["round"]: event for event in self.events("rounds", "RoundClosed")}
        last = self.definition["rounds"] - 1 if after is None else after
        shards = newest_checkpoint((
            shard for topic in ("models", "checkpoints") for shard in self.evidence.records(self.id, topic)
            if 0 <= shard["round"] <= last + 1), masks)
        if rounds == 0 or (rounds and not shards):
            raise no_model(self.id, rounds)
        if not shards:
            raise Refused(f"Run {self.id} has no model yet.")
        fold = ModelFold(self.definition, shards, masks, closed)
        for shard in self.evidence.records(self.id, "aggregates"):
            fold.add(shard)
        while fold.round <= last and fold.advance():
            pass
        fold.apply_due_mask()
        if rounds and fold.round < min(rounds, last + 1):
            raise no_model(self.id, rounds)
        if after is not None and fold.round <= after:
            raise Refused(f"Run {self.id} has no model after round {after} yet; the newest is after {fold.round - 1}.")
        network.load(fold.snapshot().active())
        return model.state_dict()


def moment(time: int | datetime) -> datetime:
    """A bundle has times, but the log has milliseconds."""
    return time if isinstance(time, datetime) else datetime.fromtimestamp(time / 1000, timezone.utc)


def frame(index: str, rows: list[Record]) -> "pd.DataFrame":
    try:
        import pandas as pd
    except ImportError:
        raise Refused("Data frames need pandas: pip install pandas.") from None
    return pd.DataFrame(rows).set_index(index) if rows else pd.DataFrame()


def open_run(path: str | os.PathLike[str], run: str | None = None) -> OpenedRun:
    """Opens a run: the newest one, unless its id is given.

    path -- the directory that coppice.join or 'coppice join' keeps for a partner, such as clinic-a; that of
            'coppice host'; or a bundle of 'coppice audit export'

    Raises Refused if the path is none of these, or has no such run.
    """
    directory = Path(path)
    evidence: Evidence
    if (directory / "manifest.json").exists():
        evidence = Bundle(directory)
    elif (directory / "relay.properties").exists():
        evidence = RelayedLog(directory)
    else:
        raise Refused(
            f"{path} is neither the directory of a partner or of 'coppice host', nor a bundle. For the log of a demo,"
            " make a bundle first:"
            f" coppice audit export --dir {path} --out evidence")
    runs = {definition["runId"]: definition for definition in evidence.runs()}
    if not runs or run not in (None, *runs):
        raise Refused(f"{path} has no run {run}; it has {', '.join(runs)}." if runs else f"{path} has no run yet.")
    return OpenedRun(evidence, runs[run or list(runs)[-1]])
