"""Differential privacy: the noise, what a record can add, and the budget."""

import math
import random
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from test_training import cross_entropy, network, samples, work
from torch.utils.data import Subset, TensorDataset

import coppice
from coppice.noise import Budget, cost_of_round, epsilon_of
from coppice.privacy import noise, sensitivity, unit
from coppice.questions import Questions
from coppice.records import Record
from coppice.rules import noise_faults
from coppice.run import Run
from coppice.sets import Sets
from coppice.training import TorchTrainer


def run(name: str = "r", epsilon: float | None = 8, **training: float) -> Run:
    return Run({
        "runId": name, "rounds": 50, "trustedKeys": [1, 2, 3], "pruning": {"decisions": None},
        "evaluation": {"mode": "CENTRAL"}, "privacy": {"epsilon": epsilon, "range": 100.0, "keepers": ["a", "b", "c"]},
        "training": {
            "learningRate": 0.1, "learningRateDecay": 1.0, "localSteps": 1, "batchSize": 1, "weights": "EQUAL",
            **training},
    }, name.encode(), 0, 0)


def keepers(key: bytes) -> dict[str, Record]:
    return {name: {"x25519": key} for name in "abc"}


@pytest.mark.parametrize(("rounds", "deviation", "delta", "epsilon"), [
    (1, 10, 1e-5, 0.3407), (100, 6, 1e-5, 8.0037), (1000, 200, 1e-6, 0.6481), (300, 8, 1e-8, 14.0024)])
def test_agrees_with_reference_values(rounds: int, deviation: float, delta: float, epsilon: float) -> None:
    assert epsilon_of(rounds / deviation**2, delta) == pytest.approx(epsilon, abs=0.001)


def test_unit_and_deviation_are_those_of_java() -> None:
    definition = run().definition
    assert unit(definition, "DELTA", 0) == 2.0**-17
    assert sensitivity(definition, 0) / math.sqrt(cost_of_round(definition)) == pytest.approx(55_630.4, abs=0.1)


def test_noise_is_normal_and_repeats_only_for_the_same_shard() -> None:
    first, again, *others = (
        noise(secret, shard, 50_000, 1000).view("<i4") / 1000
        for secret, shard in [(b"a", 0), (b"a", 0), (b"a", 1), (b"b", 0)])
    assert (first == again).all()
    assert abs(first.mean()) < 0.02 and abs(first.std() - 1) < 0.02 and 0.04 < (abs(first) > 2).mean() < 0.051
    assert all(abs((first * other).mean()) < 0.02 for other in others)


def test_every_record_adds_a_limited_part_of_its_own() -> None:
    torch.manual_seed(1)
    model = torch.nn.Sequential(torch.nn.Linear(4, 8), torch.nn.LayerNorm(8), torch.nn.ReLU(), torch.nn.Linear(8, 3))
    inputs, targets = samples(6).tensors
    inputs = inputs * torch.tensor([1, 1, math.nan, 1e30, 1e3, 1]).view(-1, 1)
    whole = TorchTrainer(model, TensorDataset(inputs, targets), cross_entropy, "cpu", None)
    asked = work(whole.network, mask=np.arange(len(whole.network)) % 3 > 0, sensitivity=1000.0)
    parts = []
    for i in range(6):
        alone = whole.fork()
        alone.data = TensorDataset(inputs[i:i + 1], targets[i:i + 1])
        parts.append(alone.train(asked).delta)
    assert 990 < max(float(np.linalg.norm(part)) for part in parts) <= 1000
    assert (whole.train(asked).delta == sum(parts)).all()
    assert not whole.record_fault()
    assert "batch normalisation" in str(TorchTrainer(network(), samples(), cross_entropy, "cpu", None).record_fault())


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
        trainer = TorchTrainer(model, Subset(Augmented(*tensors), chosen), cross_entropy, "cpu", None)
        return trainer.train(work(trainer.network, sensitivity=1000.0, round=number)).delta

    assert 0 < np.linalg.norm(update(range(60)) - update(range(1, 60))) <= 1000
    assert np.linalg.norm(update(range(60)) - update(range(60), 1)) > 1000  # each round draws again


def test_a_record_that_fails_adds_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    class Broken(TensorDataset):
        def __getitem__(self, index: int) -> Any:
            if index == 5:
                raise OSError("truncated")
            return super().__getitem__(index)

    trainer = TorchTrainer(torch.nn.Linear(4, 3), Broken(*samples(6).tensors), cross_entropy, "cpu", None)
    asked = work(trainer.network, sensitivity=1000.0)
    with_it = trainer.train(asked).delta
    assert "1 of 6 samples are left out: sample 5 fails with OSError" in capsys.readouterr().out
    trainer.data = Subset(trainer.data, range(5))
    assert with_it.any() and (trainer.train(asked).delta == with_it).all()


def test_refuses_what_noise_does_not_cover() -> None:
    assert not list(noise_faults(run().definition))
    for forged in (run(epsilon=math.nan), run("a\nb"), run(learningRate=1e-320), run(learningRateDecay=2)):
        assert list(noise_faults(forged.definition))


def test_budget_counts_over_runs_and_restarts(tmp_path: Path) -> None:
    Budget(tmp_path).remember("")
    Budget(tmp_path).reserve(run("first"), set())
    with pytest.raises(coppice.Refused, match=r"Together with first that is 12\.3, and you allow 8"):
        Budget(tmp_path).reserve(run("second"), set())
    for number in (0, 24, 24):
        Budget(tmp_path).spend(run("first"), keepers(b"1"), number)
    with pytest.raises(coppice.Refused, match="you allow 8"):  # the operator plays the run again
        Budget(tmp_path).spend(run("first"), keepers(b"2"), 0)
    with pytest.raises(coppice.Refused, match="does not have"):
        Budget(tmp_path).spend(run("first"), keepers(b"1"), 50)
    with pytest.raises(coppice.Refused, match="you allow 8"):
        Budget(tmp_path).reserve(run("large", 5.4), {"first"})
    Budget(tmp_path).reserve(run("fits", 5.2), {"first"})
    Budget(tmp_path).remember("none always")
    with pytest.raises(coppice.Refused, match="noise in every run"):
        Budget(tmp_path).reserve(run("bare", None), set())
    (tmp_path / "budget.txt").write_text("first d k -1 5\n")
    with pytest.raises(coppice.Refused, match="is damaged"):
        Budget(tmp_path).reserve(run(), set())


def test_owner_is_asked_for_a_limit_but_not_about_known_partners(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    sets = Sets(tmp_path)
    sets.remember("yes", {"a": b"a", "b": b"b", "c": b"c"})
    sets.remember("no", {"a": b"a", "c": b"c"})
    others = [{"a": b"a", "b": b"b"}, {"a": b"a", "c": b"c"}, {"a": b"a", "x": b"x"}]
    assert [sets.absence(keys, has_differential_privacy=True) for keys in others] == [None, "DECLINED", "UNANSWERED"]
    answers = iter(["yes", "3"])
    monkeypatch.setattr("builtins.input", lambda _: next(answers))
    questions = Questions("a", sets)
    for _ in range(3):
        questions.need([], needs_limit=True)
        questions.asking.join()
    assert Budget(tmp_path).limit() == (3, False)
