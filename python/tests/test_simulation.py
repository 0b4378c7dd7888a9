"""How a simulation divides data, model and optimiser. tests/libraries has whole simulations."""

import contextlib
import functools
import random
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from test_own_loop import Numbers, loop, private
from test_training import cross_entropy, network, samples

import coppice
from coppice._pipe.bridge import floats
from coppice._simulation import Partner, Seeds, divided, kept_by_script, untrained
from coppice._torch.network import Network
from coppice._torch.own_loop import LoopTrainer


def test_one_data_set_is_split_and_keeps_its_attributes() -> None:
    data = Numbers(151)
    parts = divided(data).values()
    assert sorted(target for part in parts for target in part.targets) == data.targets
    assert [list(part) for part in parts] == [part.targets for part in parts] and list(map(len, parts)) == [51, 50, 50]


def test_a_share_is_guarded_like_a_whole_data_set() -> None:
    share = divided(Numbers(180))["partner-2"]
    cohort = private(loop, share, range(5, 60)).allowed()
    with cohort.watched():
        assert [cohort.view()[0], *cohort.view().labels()] == [share[5], *share.targets[5:]]
    assert cohort.view().labels.__self__._coppice is cohort  # so what a method reads is noted


def test_a_list_is_one_data_set_or_several() -> None:
    assert list(map(len, divided(list(samples(150))).values())) == [50] * 3
    assert list(map(len, divided([list(samples())] * 4).values())) == [60] * 4


@pytest.mark.parametrize(("data", "sentence"), [
    (samples().tensors, r"at least 3 partners. .*TensorDataset"),
    (samples(120), "partner-1 would have only 40 samples"),
    ([samples().tensors] * 3, "such as TensorDataset"),
    ([torch.utils.data.DataLoader(samples())] * 3, "instead of its DataLoader")])
def test_unusable_data_are_refused_before_anything_starts(data: Any, sentence: str) -> None:
    with pytest.raises(coppice.Refused, match=sentence):
        coppice.simulate(model=network(), data=data, train=loop)


def test_an_existing_directory_is_never_used(tmp_path: Path) -> None:
    with pytest.raises(coppice.Refused, match="give a new path as directory="):
        coppice.simulate(model=network(), data=samples(150), train=loop, directory=tmp_path)


def test_a_loop_cannot_hide_that_it_trains_the_global_model() -> None:
    model = network()
    with pytest.raises(coppice.Refused, match="first argument"), untrained(Network(model)):  # noqa: SIM117
        with contextlib.suppress(Exception):
            loop(model, samples())


@pytest.mark.parametrize("drawing", [
    lambda: torch.manual_seed(0) and (lambda: torch.rand(1).item()),
    lambda: np.random.seed(0) or (lambda: np.random.rand()),
    lambda: random.seed(0) or (lambda: random.random()),
    lambda: functools.partial(lambda own: torch.rand(1, generator=own).item(), torch.Generator().manual_seed(0)),
    lambda: np.random.default_rng(0).random,
    lambda: np.random.RandomState(0).rand,
    lambda: random.Random(0).random])
def test_a_seed_fixes_each_turn_in_any_order(drawing: Any) -> None:
    def played(order: list[tuple[str, int]]) -> dict[Any, float]:
        seeds = Seeds(draw := drawing(), random.SystemRandom())
        return {turn: seeds.begin(*turn) or draw() for turn in order}

    turns = [("a", 0), ("b", 0), ("a", 1)]
    assert played(turns) == played(turns[::-1]) and len(set(played(turns).values())) == 3


def test_a_simulation_seeds_no_generator_that_the_script_has_left_alone() -> None:
    def next_number() -> float:
        torch.manual_seed(0)
        Seeds().begin("end")
        return np.random.rand()

    assert next_number() != next_number()


def test_each_partner_has_its_own_state_of_a_kept_optimiser_and_schedule() -> None:
    def train(own: torch.nn.Module, data: Any) -> None:
        optimiser.zero_grad()
        cross_entropy(own(data[:][0]), data[:][1]).backward()
        optimiser.step()
        schedule.step()

    def first_change(partner: Partner) -> float:
        call = {"type": "train", "run": "a", "round": 1, "batches": [[0]], "learningRate": 1, "needsGradients": False}
        return floats(partner.answer(call | {"classWeights": []}, [bytearray(start.tobytes()), b""])[1][0])[0]

    start = Network(model := network()).vector()
    optimiser = torch.optim.SGD(model.parameters(), 0.1, momentum=0.5)
    schedule = torch.optim.lr_scheduler.ExponentialLR(optimiser, 0.5)
    trainer_of = functools.partial(LoopTrainer, data=samples(), train=train, device=None, test=None)
    one, other = (Partner(model, kept_by_script(model), trainer_of) for _ in range(2))
    for bridge in (one.bridge, other.bridge):
        bridge.forks["a"], bridge.definitions["a"] = bridge.trainer, {"evaluation": {"every": 1}}

    changes = np.array([first_change(partner) for partner in (one, other, one)])

    assert changes / changes[0] == pytest.approx([1, 1, 1.5 * 0.5], abs=0.01)
    assert (Network(model).vector() == start).all() and not optimiser.state and schedule.get_last_lr() == [0.1]
