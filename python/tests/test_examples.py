"""Trains with the examples as they are, but without other partners."""

import runpy
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

import coppice
from coppice._torch.own_loop import LoopTrainer
from coppice._torch.sgd import SgdTrainer
from coppice._trainer import Work


def alone(losses: list[float], rate: float) -> Callable[..., None]:
    """Stands for coppice.join: runs the local part of some rounds."""
    def join(invitation: str, *, model: torch.nn.Module, data: Any, loss: Any = None, train: Any = None) -> None:
        trainer = LoopTrainer(model, data, train, None, None) if train else SgdTrainer(model, data, loss, None, None)
        parameters = trainer.network.vector()
        for number in range(3):
            batches = np.random.default_rng(number).integers(trainer.samples, size=(20, 50)).tolist()
            trained = trainer.train(Work(number, batches, rate, parameters, np.ones(len(parameters), bool), False))
            parameters = parameters + trained.delta
            losses.append(trained.loss or 0)
        trainer.finish(parameters)
    return join


@pytest.mark.parametrize(("name", "rate"), [
    ("tumours", 0.1), ("digits_gru", 1), ("regression", 0.1), ("digits_lora", 0.05)])
def test_example_learns(name: str, rate: float, root: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    torch.manual_seed(1)
    losses: list[float] = []
    (tmp_path / "data").symlink_to(root / "data")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(coppice, "join", alone(losses, rate))
    for arguments in (["save", "weights.npz"], ["clinic-a.invitation", "1"]):
        monkeypatch.setattr("sys.argv", [name, *arguments])
        runpy.run_path(str(root / "python" / "examples" / f"{name}.py"), run_name="__main__")
    assert np.load(tmp_path / "weights.npz").files
    assert losses[2] < 0.9 * losses[0]
