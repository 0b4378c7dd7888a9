"""Samples change only in lots of 50, however the data change and whenever the script restarts."""

import itertools
import random
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

import coppice
from coppice.lots import Lots
from coppice.trainer import Work
from coppice.training import TorchTrainer


def started(directory: Path, samples: Iterable[int]) -> list[int]:
    """What a script uses that starts with these samples."""
    data = list(samples)
    return sorted(data[index] for index in Lots(data, directory / "samples", b"key").use())


def test_new_samples_wait_and_removed_ones_take_others_along(tmp_path: Path) -> None:
    assert len(Lots(range(99), tmp_path / "samples", b"key").usable()) == 99  # no round has used them
    assert started(tmp_path, range(100)) == started(tmp_path, reversed(range(149))) == list(range(100))
    assert started(tmp_path, [7, *range(100)]) == list(range(100))
    assert len(started(tmp_path, range(150))) == 150
    assert len(started(tmp_path, range(300))) == 300
    assert started(tmp_path, range(101)) == list(range(100))
    fewer = started(tmp_path, range(1, 300))
    assert len(fewer) == 250 and fewer == started(tmp_path, range(1, 300)) == started(tmp_path, range(1, 301))
    started(tmp_path, range(1000, 1060))
    with pytest.raises(coppice.Refused, match="you can use only 10 samples"):
        started(tmp_path, range(1001, 1060))


def test_no_two_selections_are_close(tmp_path: Path) -> None:
    chance, data, used = random.Random(1), set(range(400)), []
    for _ in range(25):
        data ^= set(chance.sample(range(600), chance.choice([1, 10, 49])))
        used.append(frozenset(started(tmp_path, data)))
    assert len(set(used)) > 10
    assert all(len(one ^ other) >= 50 for one, other in itertools.combinations(set(used), 2))


def test_data_may_change_while_the_script_runs(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    data, seen = [float(number) for number in range(100)], set()

    def step(model: torch.nn.Module, batch: Any) -> torch.Tensor:
        seen.update(batch.tolist())
        return model(batch.float()[:, None]).mean()

    def used(seed: list[int] | None = None) -> set[float]:
        seen.clear()
        trainer.fork().train(Work(0, 1, 4000, 0.1, np.zeros(2, np.float32), np.ones(2, bool), seed, False))
        return set(seen)

    trainer = TorchTrainer(torch.nn.Linear(1, 1), data, None, "cpu", None, step)
    trainer.use_lots(tmp_path / "samples", b"key")
    assert used() == set(range(100))
    data.insert(0, -1.0)
    assert used() == set(range(100)) and -1 in used([1])  # an open run takes it at once
    data[5] = -2.0
    assert len(used()) == 50 and min(seen) >= 0
    assert "take care yourself" not in capsys.readouterr().out
    data[:] = [number + 0.5 for number in data]
    assert len(used()) == 101 and "only scaled them differently" in capsys.readouterr().out


def test_random_samples_cannot_be_counted(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    class Augmented(list):
        def __getitem__(self, index: Any) -> Any:
            return {"image": torch.rand(4), "label": index}

    assert len(Lots(Augmented(range(60)), tmp_path / "samples", b"key").use()) == 60
    assert "take care yourself" in capsys.readouterr().out and not list(tmp_path.iterdir())
