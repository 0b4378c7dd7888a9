"""Reads runs: one of an earlier version, and one that is written here."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
import torch

import coppice
from coppice.reading import OpenedRun, moment
from coppice.records import Record


def test_frames_of_a_bundle(bundle: Path) -> None:
    run = coppice.open(bundle)
    assert list(run.rounds.index) == list(range(-1, 8))
    assert run.rounds.contributors[4] == ["agent-0", "agent-1", "agent-2"]
    assert run.rounds.closed.dt.year.eq(2026).all()
    assert run.masks.density.iloc[0] == 1 and run.masks["round"].is_monotonic_increasing
    assert run.figures.accuracy.between(0, 1).all()
    with pytest.raises(coppice.Refused, match="coppice model export demo-20261223-081452"):
        run.load(torch.nn.Linear(1, 1))


def test_what_is_missing_is_said(bundle: Path, tmp_path: Path) -> None:
    with pytest.raises(coppice.Refused, match="neither the directory of a partner or of 'coppice host', nor a bundle"):
        coppice.open(tmp_path)
    with pytest.raises(coppice.Refused, match="has no run other; it has demo-20261223-081452"):
        coppice.open(bundle, "other")


class Written:
    """A run of three rounds, each of which adds 1 to a single weight."""

    definition: Record = {
        "runId": "ones", "rounds": 3, "shardValues": 1, "pruning": {"regrow": "LAST_VALUE"},
        "training": {"serverLearningRate": 1.0},
        "model": {"tensors": [{"layer": "weight", "role": "WEIGHT", "shape": [1, 1], "prunable": True}]}}

    def runs(self) -> list[Record]:
        return [self.definition]

    def records(self, run: str, topic: str) -> Iterator[Record]:
        def shard(number: int, value: float) -> Record:
            return {
                "round": number, "maskVersion": 0, "shard": 0, "shards": 1, "digest": b"",
                "valueCount": 1, "values": np.float32(value).tobytes()}

        yield from {
            "models": [shard(0, 5)],
            "checkpoints": [shard(2, 7)],  # a log keeps only the newest
            "aggregates": [shard(number, 1) for number in range(3)],
            "masks": [{
                "version": 0, "effectiveRound": 0, "density": 1, "digest": b"", "layers": [{"bitmap": b"\x01"}]}],
            "rounds": [{"event": ("RoundClosed", {"round": number, "maskVersion": 0, "deltaShards": 1})}
                       for number in range(3)],
        }[topic]


def test_times_of_the_log_are_those_of_a_bundle() -> None:
    assert moment(1500).isoformat() == "1970-01-01T00:00:01.500000+00:00" and moment(moment(1500)) == moment(1500)


def test_weights_after_any_round() -> None:
    model = torch.nn.Linear(1, 1, bias=False)
    run = OpenedRun(Written(), Written.definition)
    assert [float(run.load(model, after)["weight"]) for after in (-1, 0, 1, 2, None)] == [5, 6, 7, 8, 8]
    with pytest.raises(coppice.Refused, match="has no model after round 3 yet; the newest is after 2"):
        run.load(model, 3)


@pytest.mark.parametrize(("rounds", "lost", "sentence"), [
    (0, [], "finished before a round closed"),
    (3, ["aggregates"], "is archived"),  # an older checkpoint must not pass for the last model
    (3, ["aggregates", "models", "checkpoints"], "is archived")])
def test_finished_run_may_have_no_model(rounds: int, lost: list[str], sentence: str) -> None:
    class Finished(Written):
        def records(self, run: str, topic: str) -> Iterator[Record]:
            yield from [] if topic in lost else super().records(run, topic)
            if topic == "rounds":
                yield {"event": ("RunFinished", {"rounds": rounds})}

    with pytest.raises(coppice.Refused, match=sentence):
        OpenedRun(Finished(), Written.definition).load(torch.nn.Linear(1, 1, bias=False))


@pytest.mark.parametrize("logits", [[[2.0, 2.0]], [0.0]])
def test_probabilities_undo_class_weights(logits: list[object]) -> None:
    """The rare class counts three times, so even odds are one to three."""
    run = OpenedRun(Written(), {"runId": "a", "training": {"classWeights": True}, "data": {"shares": [0.9, 0.1]}})
    assert run.probabilities(torch.tensor(logits))[0].tolist() == pytest.approx([0.75, 0.25])
