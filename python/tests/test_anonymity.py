"""Without differential privacy, no weight belongs to a few samples, and no definition makes a script fail on one."""


import pytest
import torch
from test_training import cross_entropy, work
from torch.utils.data import TensorDataset

from coppice._privacy.anonymity import Anonymity
from coppice._torch.sgd import SgdTrainer


def private(inputs: torch.Tensor, targets: torch.Tensor) -> SgdTrainer:
    trainer = SgdTrainer(torch.nn.Linear(2, 3), TensorDataset(inputs, targets), cross_entropy, "cpu", None)
    trainer.hashes(b"secret")
    trainer.hide_rare_values(range(len(inputs)))
    return trainer


@pytest.mark.parametrize("people", [4, 5])
def test_an_input_needs_five_samples(people: int) -> None:
    inputs = torch.stack([85.0 * (torch.arange(300) < people), torch.randn(300)], 1)
    trainer = private(inputs, torch.arange(300) % 2)
    delta = trainer.train(work(trainer.network, batches=[range(300)])).delta
    assert delta[0:6:2].any() == (people == 5)


@pytest.mark.parametrize(("people", "used"), [(4, 56), (5, 60)])
def test_so_does_a_class(people: int, used: int) -> None:
    trainer = private(torch.randn(60, 2), (torch.arange(60) < people).long())
    assert len(trainer.hide_rare_values(range(60))) == used


def test_the_bias_does_not_keep_what_one_hot_inputs_lose() -> None:
    inputs = torch.eye(3)[[1] + [0, 2] * 30]
    assert Anonymity(TensorDataset(inputs, torch.arange(61) % 2), range(61), True).kept == list(range(1, 61))


def test_missing_values_and_counts_to_predict_stay() -> None:
    inputs = torch.arange(60.0).view(-1, 1)
    inputs[:6] = torch.nan
    anonymity = Anonymity(TensorDataset(inputs, torch.arange(60)), range(60), False)
    assert len(anonymity.kept) == 60
    assert anonymity.clamp([inputs, None])[0][6:].equal(inputs[6:].clamp(10, 55))


def test_a_short_list_of_shares_does_not_find_a_class() -> None:
    trainer = private(torch.randn(60, 2), torch.arange(60) % 3)
    assert trainer.train(work(trainer.network, class_weights=[1.0, 1.0])).delta.any()
