"""Differential privacy: what a record can add."""

import math
import random
from typing import Any

import numpy as np
import pytest
import torch
from test_training import cross_entropy, network, samples, work
from torch.utils.data import Subset, TensorDataset

from coppice._torch.sgd import SgdTrainer

NOISY = {"privacy": {"epsilon": 8}, "training": {"classWeights": False}}


def test_every_record_adds_a_limited_part_of_its_own(device: str) -> None:
    torch.manual_seed(1)
    model = torch.nn.Sequential(torch.nn.Linear(4, 8), torch.nn.LayerNorm(8), torch.nn.ReLU(), torch.nn.Linear(8, 3))
    inputs, targets = samples(6).tensors
    inputs = inputs * torch.tensor([1, 1, math.nan, 1e30, 1e3, 1]).view(-1, 1)
    whole = SgdTrainer(model, TensorDataset(inputs, targets), cross_entropy, device, None)
    asked = work(whole.network, mask=np.arange(len(whole.network)) % 3 > 0, sensitivity=1000.0)
    parts = []
    for i in range(6):
        alone = whole.fork()
        alone.data = TensorDataset(inputs[i:i + 1], targets[i:i + 1])
        parts.append(alone.train(asked).delta)
    assert 990 < max(float(np.linalg.norm(part)) for part in parts) <= 1000
    assert (whole.train(asked).delta == sum(parts)).all()
    assert not whole.unsupported(NOISY)
    assert "batch normalisation" in SgdTrainer(network(), samples(), cross_entropy, "cpu", None).unsupported(NOISY)


SHARED = np.random.RandomState()


class Augmented(TensorDataset):
    """Draws from every kind of generator that a script may seed."""

    def __init__(self, *tensors: torch.Tensor) -> None:
        super().__init__(*tensors)
        self.numpy, self.torch = np.random.default_rng(0), torch.Generator().manual_seed(0)

    def __getitem__(self, index: int) -> Any:
        inputs, target = super().__getitem__(index)
        shift = random.random() + np.random.rand() + self.numpy.random() + SHARED.rand()
        return inputs + shift + torch.randn(4) + torch.randn(4, generator=self.torch), target


def test_a_record_does_not_shift_the_random_numbers_of_others() -> None:
    tensors = samples(60).tensors

    def update(chosen: range, number: int = 0) -> Any:
        for seed in (torch.manual_seed, np.random.seed, random.seed, SHARED.seed):
            seed(0)
        model = torch.nn.Sequential(torch.nn.Linear(4, 16), torch.nn.Dropout(0.5), torch.nn.Linear(16, 3))
        trainer = SgdTrainer(model, Subset(Augmented(*tensors), chosen), cross_entropy, "cpu", None)
        return trainer.train(work(trainer.network, sensitivity=1000.0, round=number)).delta

    assert 0 < np.linalg.norm(update(range(60)) - update(range(1, 60))) <= 1000
    assert np.linalg.norm(update(range(60)) - update(range(60), 1)) > 1000  # each round draws again


def test_a_record_that_fails_adds_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    class Broken(TensorDataset):
        def __getitem__(self, index: int) -> Any:
            if index == 5:
                raise OSError("truncated")
            return super().__getitem__(index)

    trainer = SgdTrainer(torch.nn.Linear(4, 3), Broken(*samples(6).tensors), cross_entropy, "cpu", None)
    asked = work(trainer.network, sensitivity=1000.0)
    with_it = trainer.train(asked).delta
    assert "1 of 6 samples are left out: sample 5 fails with OSError" in capsys.readouterr().out
    trainer.data = Subset(trainer.data, range(5))
    assert with_it.any() and (trainer.train(asked).delta == with_it).all()
