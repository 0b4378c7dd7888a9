"""A script's own training function, and its own test."""

import copy
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import numpy as np
import pytest
import torch
from test_training import cross_entropy, network, samples, work
from torch.utils.data import ConcatDataset, DataLoader, Subset

import coppice
from coppice._pipe.bridge import Bridge, scores
from coppice._privacy.allowed import AllowedSamples
from coppice._privacy.samples import content
from coppice._torch.own_loop import LoopTrainer
from coppice._trainer import ChangedError, Trained


def loop(model: torch.nn.Module, data: Any, scale: float = 1, **loader: Any) -> float:
    optimiser = torch.optim.AdamW(model.parameters(), 0.01)
    for inputs, targets in DataLoader(data, 20, **loader):
        optimiser.zero_grad()
        with torch.autocast("cpu"):
            loss = cross_entropy(model(inputs), targets)
        (scale * loss).backward()
        optimiser.step()
    return loss.item()


def private(train: Callable[..., Any], data: Any = None, cohort: Any = range(60)) -> LoopTrainer:
    trainer = LoopTrainer(network(), data or samples(), train, None, None)
    trainer.hashes(b"key")
    trainer.hide_rare_values(cohort)
    return trainer


def one_round(trainer: LoopTrainer, **changes: Any) -> Trained:
    return trainer.train(work(trainer.network, **changes))


def pruned_round(trainer: LoopTrainer) -> Trained:
    """The first two neurons have lost their first input."""
    mask = ~np.isin(np.arange(len(trainer.network)), (0, 4))
    return one_round(trainer, mask=mask, parameters=trainer.network.vector() * mask)


def federate(trainer: LoopTrainer, rounds: int = 3) -> np.ndarray:
    """Plays rounds in which the other partners pull the model back a little. Returns its whole change."""
    parameters = start = trainer.network.vector()
    for number in range(rounds):
        parameters = parameters + 0.7 * one_round(trainer, round=number, parameters=parameters).delta
    return parameters - start


def test_the_update_is_what_the_loop_does_alone() -> None:
    alone, trainer = network(), private(loop)
    loss = loop(alone, samples())
    start = trainer.network.vector()
    trained = one_round(trainer)
    assert np.array_equal(trained.delta, type(trainer.network)(alone).vector() - start) and trained.loss == loss


def test_only_a_parameter_named_round_gets_the_number() -> None:
    seen = []
    one_round(private(lambda model, data, round: seen.append((round, loop(model, data)))), round=7)
    one_round(private(lambda model, data, epochs=2: seen.append((epochs, loop(model, data)))), round=7)
    assert [number for number, _ in seen] == [7, 2]
    with pytest.raises(coppice.Refused, match=r"\(model, data, round\): missing .* 'epochs'"):
        private(lambda model, data, epochs: None)


@pytest.mark.parametrize("by_hand", [False, True])
def test_pruned_weights_are_zero_after_every_step(by_hand: bool) -> None:
    seen = []

    def train(model: torch.nn.Module, data: Any) -> None:
        for inputs, targets in DataLoader(data, 20):
            model.zero_grad()
            cross_entropy(model(inputs), targets).backward()
            model[0].weight.data.sub_(model[0].weight.grad) if by_hand else optimiser.step()
            seen.append(bool(model[0].weight[:2, 0].any()))

    trainer = private(train)
    optimiser = torch.optim.SGD(trainer.network.model.parameters(), 0.1, momentum=0.9)
    one_round(trainer)  # leaves momentum behind
    assert pruned_round(trainer).gradients[[0, 4]].all()
    train(trainer.network.model, samples())  # the hooks are gone
    assert seen == [True] * 3 + [False] * 3 + [True] * 3


def test_importance_ignores_loss_scaling_and_overflows() -> None:
    def scaled(model: torch.nn.Module, data: Any) -> None:
        (torch.inf * model(data[:20][0]).sum()).backward()
        loop(model, data, 65536)

    assert np.allclose(pruned_round(private(scaled)).gradients, pruned_round(private(loop)).gradients, atol=0.05)


def test_training_a_copy_causes_a_warning(capsys: pytest.CaptureFixture[str]) -> None:
    def copied_back(model: torch.nn.Module, data: Any) -> None:
        loop(other := copy.deepcopy(model), data)
        model.load_state_dict(other.state_dict())

    pruned_round(private(loop))
    assert "Warning" not in capsys.readouterr().out
    one_round(private(lambda model, data: loop(copy.deepcopy(model), data)))
    assert "has not changed the weights" in capsys.readouterr().out
    assert pruned_round(private(copied_back)).gradients.any()
    assert "trains a copy" in capsys.readouterr().out


def test_a_loop_must_not_replace_the_weights_of_the_round() -> None:
    def resuming(model: torch.nn.Module, data: Any) -> None:
        model.load_state_dict(saved.get("state", model.state_dict()))
        loop(model, data)
        saved["state"] = copy.deepcopy(model.state_dict())

    def by_hand_from_the_start(model: torch.nn.Module, data: Any) -> None:
        model.load_state_dict(network().state_dict())
        cross_entropy(model(data[:][0]), data[:][1]).backward()
        for value in model.parameters():
            value.data -= value.grad

    def ending_with_an_older_best(model: torch.nn.Module, data: Any) -> None:
        loop(model, data)
        best = saved.setdefault("state", copy.deepcopy(model.state_dict()))
        loop(model, data)
        model.load_state_dict(best)

    def resuming_one_layer_after_a_trial(model: torch.nn.Module, data: Any) -> None:
        model(data[:][0]).sum().backward()
        model[3].load_state_dict(saved.get("state", model[3].state_dict()))
        loop(model, data)
        saved["state"] = copy.deepcopy(model[3].state_dict())

    def resetting(model: torch.nn.Module, data: Any) -> None:
        model[0].reset_parameters()
        model[3].reset_parameters()
        loop(model, data)

    for train in (
            resuming, by_hand_from_the_start, ending_with_an_older_best, resuming_one_layer_after_a_trial, resetting):
        saved: dict[str, Any] = {}
        with pytest.raises(coppice.Refused, match="In round 1, .* your checkpoint"):
            federate(private(train))


@pytest.mark.parametrize("constrain", [
    lambda value: value.clamp_(-0.05, 0.05), lambda value: value.mul_(0.9),
    lambda value: value.div_(value.norm(dim=-1, keepdim=True))])
def test_a_loop_may_constrain_weights_and_return_to_its_best_epoch(constrain: Callable[..., Any]) -> None:
    def train(model: torch.nn.Module, data: Any) -> None:
        for value in (model[0].weight, model[3].weight, model[3].bias):
            constrain(value.data)
        loop(model, data)
        best = copy.deepcopy(model.state_dict())
        loop(model, data)
        model.load_state_dict(best)

    assert federate(private(train), rounds=5).any()


def test_a_loop_may_repeat_its_steps_after_a_dropped_sum() -> None:
    trainer = private(loop)
    start = trainer.network.vector()
    first, second = (one_round(trainer, round=number, parameters=start).delta for number in (1, 2))
    assert np.array_equal(first, second)


def test_noise_that_is_removed_before_the_step_is_no_checkpoint() -> None:
    def train(model: torch.nn.Module, data: Any) -> None:
        clean = copy.deepcopy(model.state_dict())
        for value in model.parameters():
            value.data += 0.1 * torch.randn_like(value)
        cross_entropy(model(data[:][0]), data[:][1]).backward()
        model.load_state_dict(clean)
        torch.optim.SGD(model.parameters(), 0.01).step()

    assert federate(private(train)).any()


def test_a_schedule_may_stay_at_rate_0_only_in_its_warm_up() -> None:
    def scheduled(*rates: float) -> LoopTrainer:
        def train(model: torch.nn.Module, data: Any, round: int) -> None:
            cross_entropy(model(data[:][0]), data[:][1]).backward()  # also moves the running statistics
            torch.optim.SGD(model.parameters(), rates[round]).step()

        return private(train)

    federate(scheduled(0, 0, 0, 0.1, 0, 0.1, 0), rounds=7)
    with pytest.raises(coppice.Refused, match="has not changed the weights in round 2, so no update was sent"):
        federate(scheduled(0.1, 0, 0), rounds=3)


def test_an_optimiser_on_copies_of_the_weights_may_have_rounds_without_a_change() -> None:
    def on_a_copy(model: torch.nn.Module, data: Any, round: int) -> None:
        master = copy.deepcopy(model)
        (cross_entropy(master(data[:][0]), data[:][1]) * (round == 0)).backward()
        torch.optim.SGD(master.parameters(), 0.1).step()
        model.load_state_dict(master.state_dict())

    federate(private(on_a_copy), rounds=3)


def test_a_loop_that_cannot_train_the_model_is_refused() -> None:
    def with_another_optimiser(model: torch.nn.Module, data: Any) -> None:
        cross_entropy(model(data[:][0]), data[:][1]).backward()
        torch.optim.SGD(network().parameters(), 0.1).step()

    for train in (lambda model, data: data[0], lambda model, data: loop(network(), data), with_another_optimiser):
        with pytest.raises(coppice.Refused, match="has not changed the weights in round 1, .* new Trainer"):
            federate(private(train))


class Numbers:
    classes = ["even", "odd"]
    shift = 0

    def __init__(self, count: int = 60) -> None:
        self.targets, self.tensors = list(range(count)), (torch.arange(count),)

    def __len__(self) -> int:
        return len(self.targets)

    def __getitem__(self, index: Any) -> Any:
        return self.tensors[0][index] + self.shift

    def labels(self) -> list[int]:
        return self.targets


def test_the_function_gets_only_allowed_samples() -> None:
    cohort = list(range(7, 60))
    data = AllowedSamples(private(loop, Numbers(), cohort).allowed())
    for seen in (data, data[:], data[torch.arange(53)], data.targets, data.tensors[0], data.labels()):
        assert list(seen) == cohort
    assert data.classes == ["even", "odd"]
    batch, = DataLoader(AllowedSamples(private(loop, Subset(Numbers(), range(60)), cohort).allowed()), 99)
    assert batch.tolist() == cohort
    both = AllowedSamples(private(loop, ConcatDataset([Numbers(), Numbers()]), range(58, 63)).allowed())
    assert [part.targets for part in both.datasets] == [[58, 59], [0, 1, 2]]


def test_the_function_may_set_a_transform() -> None:
    data = AllowedSamples(private(loop, original := Numbers()).allowed())
    plain = copy.copy(data)
    data.shift = 100
    assert [data[1], plain[1], original[1]] == [101, 1, 1]


def test_a_picture_with_a_new_transform_is_read_once_and_still_checked() -> None:
    class Pictures(Numbers):
        transform = None

        def __getitem__(self, index: Any) -> Any:
            reads.append(index)
            picture = super().__getitem__(index)
            return self.transform(picture) if self.transform else picture, self.targets[index]

    reads: list[int] = []
    data = private(loop, original := Pictures()).allowed().view()
    data.transform = torch.neg
    reads.clear()
    assert data[7] == (-7, 7) and reads == [7]
    original.tensors[0][7] = 99
    with pytest.raises(ChangedError):
        data[7]


def test_tokens_have_the_same_hash_in_a_list_and_in_a_tuple() -> None:
    for tokens in ([0, -100, 2**40], [1, True], [2**70, 1], []):
        assert content(tokens) == content(tuple(tokens))


def test_few_or_repeated_samples_cause_warnings(capsys: pytest.CaptureFixture[str]) -> None:
    trainer = private(lambda model, data: loop(model, Subset(data, range(20))))
    for warning in ("fewer than 50 samples", "the same 20 of 60"):
        one_round(trainer)
        assert warning in capsys.readouterr().out


def test_a_kept_optimiser_carries_momentum_only_within_a_run() -> None:
    def train(model: torch.nn.Module, data: Any) -> None:
        cross_entropy(model(data[:][0]), data[:][1]).backward()
        optimiser.step()

    first = private(train)
    second, asked = first.fork(), work(first.network)
    second.prepare({"runId": "other"})
    optimiser = torch.optim.SGD(first.network.model.parameters(), 0.1, momentum=0.5)
    changes = np.array([trainer.train(asked).delta[0] for trainer in (first, second, first)])
    assert changes / changes[0] == pytest.approx([1, 1, 1.5], abs=0.01)


def test_no_update_leaves_unless_the_data_were_read() -> None:
    everything = samples()
    with pytest.raises(coppice.Refused, match="has not read the data"):
        one_round(private(lambda model, data: loop(model, everything, len(data.targets)), Numbers()))
    assert one_round(private(lambda model, data: loop(model, data, num_workers=1))).delta.any()


def test_kept_data_count_until_the_allowed_samples_change() -> None:
    kept: dict[str, Any] = {}
    trainer = private(lambda model, data: loop(model, kept.setdefault("data", data)))
    one_round(trainer)
    one_round(trainer)
    trainer.hide_rare_values(range(10, 60))
    with pytest.raises(coppice.Refused, match="has not read the data"):
        one_round(trainer)


@pytest.mark.parametrize(
    "train",
    [loop, lambda model, data: loop(model, data, num_workers=1), lambda model, data: (data[0], data.tensors)])
def test_a_changed_sample_restarts_the_round(train: Callable[..., Any]) -> None:
    trainer = private(train)
    before = trainer.hashes(b"key")
    trainer.data.tensors[0][3] += 1
    with pytest.raises(ChangedError):
        one_round(trainer)
    assert trainer.hashes(b"key") not in (before, None)


def test_objects_are_recognised_by_their_values() -> None:
    @dataclass
    class Visit:
        words: torch.Tensor
        note: str | None = None

    visits = Visit(torch.ones(3)), Visit(torch.ones(3)), Visit(torch.ones(4))
    assert content(visits[0]) == content(visits[1]) != content(visits[2])


def reply(train: Callable[..., Any], test: Any) -> dict[str, Any]:
    """What the child process hears of a round in which the run asks for no test."""
    trainer = LoopTrainer(network(), samples(), train, None, test)
    definition = {
        "runId": "a", "privacy": {"epsilon": None}, "training": {"classWeights": False},
        "evaluation": {"mode": "CENTRAL", "every": 1},
        "model": {"tensors": [{"layer": name, "shape": shape} for name, shape in trainer.network.shapes().items()]}}
    bridge = Bridge(trainer)
    bridge._reply({"type": "prepare", "run": "a", "trains": True, "definition": definition}, [])
    call = {"type": "train", "run": "a", "round": 2, "batches": [[0]], "learningRate": 1, "needsGradients": False}
    fields, _ = bridge._reply(call | {"classWeights": []}, [bytearray(trainer.network.vector().tobytes()), b""])
    return fields


def test_scores_and_their_failures_stay_in_the_script(capsys: pytest.CaptureFixture[str]) -> None:
    for test, shown in [
            (lambda model: {"dice": torch.tensor(0.5)}, "Your test before round 2: dice 0.5000"),
            (lambda model: 0.5, "must return named numbers"), (lambda model: 1 / 0, "ZeroDivisionError")]:
        assert reply(loop, test) == reply(loop, None)  # so the test has not left the model in eval mode, either
        assert shown in capsys.readouterr().out


def test_scores_are_published_only_with_loss_and_samples() -> None:
    def published(**named: float) -> int:
        trainer = LoopTrainer(network(), samples(), loop, None, lambda model: named)
        return int(scores(trainer.test(trainer.network.vector()))["samples"])

    assert [published(dice=1, samples=9), published(loss=1), published(loss=1, samples=9)] == [0, 0, 9]


def test_an_exception_shows_the_line_of_the_script(capsys: pytest.CaptureFixture[str]) -> None:
    assert "KeyError" in reply(lambda model, data: {}["my own line"], None)["refused"]
    assert '{}["my own line"]' in capsys.readouterr().err


def test_the_mean_loss_of_a_loop_is_seen_although_it_returns_none() -> None:
    backward = torch.autograd.backward

    def silent(model: torch.nn.Module, data: Any) -> None:
        optimiser = torch.optim.SGD(model.parameters(), 0.1)
        for offset, _ in zip((1, 3), data, strict=False):
            total = sum(value.sum() for value in model.parameters())
            (total - total.detach() + offset).backward()
            optimiser.step()

    trained = one_round(private(silent))
    assert (trained.loss, trained.seen_loss) == (None, 2) and torch.autograd.backward is backward
