"""Reads runs through the child process."""

from pathlib import Path

import pytest
import torch

import coppice
from coppice._trainer import SUFFIXES
from coppice.reading import OpenedRun


def test_frames_of_a_bundle(bundle: Path) -> None:
    run = coppice.open(bundle)
    assert list(run.rounds.index) == list(range(5))
    assert run.rounds.contributors[4] == ["agent-0", "agent-1", "agent-2"]
    assert run.rounds.closed.dt.year.between(2026, 2100).all()
    assert run.masks.density.iloc[0] == 1 and run.masks["round"].is_monotonic_increasing
    assert run.figures.accuracy.between(0, 1).all()
    with pytest.raises(coppice.Refused, match="coppice model export digits"):
        OpenedRun(None, {"runId": "digits", "model": None}, []).load(torch.nn.Linear(1, 1))


def test_weights_after_any_round(bundle: Path) -> None:
    run, model = coppice.open(bundle), torch.nn.Module()
    tensors = {
        f"{tensor['layer']}.{SUFFIXES[tensor['role']]}": torch.nn.Parameter(torch.ones(tensor["shape"]))
        for tensor in run.definition["model"]["tensors"]}
    model.state_dict = lambda **_: tensors
    active = [sum(int(part.count_nonzero()) for part in run.load(model, after).values()) for after in (0, 2, None)]
    assert active == list(run.masks.parameters)
    with pytest.raises(coppice.Refused, match="has no model after round 5; the newest is after 4"):
        run.load(model, 5)


def test_what_is_missing_is_said(bundle: Path, tmp_path: Path) -> None:
    with pytest.raises(coppice.Refused, match="neither the directory of a partner or of 'coppice host', nor a bundle"):
        coppice.open(tmp_path)
    with pytest.raises(coppice.Refused, match="has no run other; it has fedavg-open"):
        coppice.open(bundle, "other")


def test_only_runs_that_nobody_else_evaluates(bundle: Path) -> None:
    with pytest.raises(coppice.Refused, match="'coppice host' evaluates it: start that with --test-data"):
        coppice.evaluate(bundle, model=torch.nn.Linear(1, 1), data=[(torch.ones(1),) * 2], loss=torch.nn.MSELoss())


@pytest.mark.parametrize("logits", [[[2.0, 2.0]], [0.0]])
def test_probabilities_undo_class_weights(logits: list[object]) -> None:
    """The rare class counts three times, so even odds are one to three."""
    run = OpenedRun(None, {"runId": "a"}, [0.5, 1.5])
    assert run.probabilities(torch.tensor(logits))[0].tolist() == pytest.approx([0.75, 0.25])
