"""Honest loops are never refused, but loops that replace the round's weights are."""

import copy
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest
import torch
from test_training import cross_entropy, samples, work
from torch import nn

import coppice
from coppice._torch.own_loop import LoopTrainer

Edit = Callable[[Any], Any]


def mlp() -> nn.Module:
    return nn.Sequential(nn.Linear(4, 16), nn.ReLU(), nn.Linear(16, 3))


def normalised() -> nn.Module:
    """A bias before a normalisation changes only by rounding errors, so its values repeat."""
    blocks = [layer for size in (4, 16, 16, 16) for layer in (nn.Linear(size, 16), nn.BatchNorm1d(16), nn.ReLU())]
    return nn.Sequential(*blocks, nn.Linear(16, 3))


def with_unused_layer() -> nn.Module:
    model = mlp()
    model[0].unused = nn.Linear(50, 50)
    return model


def with_frozen_layer() -> nn.Module:
    model = mlp()
    model[0].requires_grad_(False)
    return model


def dead() -> nn.Module:
    """No gradient passes its ReLU."""
    model = nn.Sequential(nn.Linear(4, 16), nn.ReLU(), nn.Linear(16, 3, bias=False))
    nn.init.constant_(model[0].bias, -100)
    return model


class SignSgd(torch.optim.SGD):
    """Near an optimum, it cycles through the same weights."""

    def step(self) -> None:
        for value in self.param_groups[0]["params"]:
            value.data -= self.defaults["lr"] * value.grad.sign()


def each(change: Edit) -> Edit:
    return lambda model: [value.data.copy_(change(value.data)) for value in model.parameters()]


def reset_head(model: Any) -> None:
    torch.manual_seed(3)
    model[-1].reset_parameters()


@dataclass
class Loop:
    network: Callable[[], nn.Module] = mlp
    optimiser: Any = torch.optim.SGD  # None takes steps by hand
    rate: float = 0.01
    steps: int = 1
    warm_up: int = 0
    density: float = 1
    before: Edit = id
    after_step: Edit = id
    after: Edit = id

    def train(self, model: Any, data: Any, round: int) -> None:
        self.before(model)
        rate = self.rate * (round >= self.warm_up)
        optimiser = self.optimiser and self.optimiser(model.parameters(), rate)
        for _ in range(self.steps):
            inputs, targets = data[:]
            model.zero_grad()
            cross_entropy(model(inputs.to(model[0].weight.dtype)), targets).backward()
            if optimiser:
                optimiser.step()
            else:
                for value in model.parameters():
                    value.data -= rate * value.grad
            self.after_step(model)
        self.after(model)

    def federate(self, rounds: int = 30, share: float = 0.7) -> None:
        """The mean of all partners is this share of the own update."""
        torch.manual_seed(1)
        trainer = LoopTrainer(self.network(), samples(), self.train, None, None)
        kept = {
            name: torch.rand(value.shape) < (self.density if value.dim() > 1 else 1)
            for name, value in trainer.network.tensors.items()}
        mask = trainer.network.joined(kept) > 0
        weights = trainer.network.vector() * mask
        for number in range(rounds):
            delta = trainer.train(work(trainer.network, round=number, parameters=weights, mask=mask)).delta
            weights = weights + share * delta * mask


HONEST = {
    "bias before normalisation": Loop(normalised, rate=0.1),
    "bias before normalisation, three steps": Loop(normalised, rate=0.1, steps=3),
    "bias before normalisation, by hand": Loop(normalised, None, rate=0.1),
    "Adam with weight decay": Loop(normalised, torch.optim.AdamW),
    "unused layer": Loop(with_unused_layer),
    "frozen layer": Loop(with_frozen_layer),
    "layer frozen by the loop": Loop(before=lambda model: model[0].requires_grad_(False)),
    "dead ReLUs": Loop(dead),
    "dead ReLUs, by hand": Loop(dead, None),
    "tiny steps": Loop(rate=1e-7),
    "steps that rounding swallows": Loop(rate=1e-20),
    "cycling optimiser": Loop(lambda: nn.Sequential(nn.Linear(4, 3)), SignSgd, rate=4),
    "warm-up at rate 0": Loop(warm_up=5),
    "pruned": Loop(normalised, density=0.2),
    "bfloat16": Loop(before=nn.Module.bfloat16, after=nn.Module.float),
    "float16": Loop(rate=0.001, before=nn.Module.half, after=nn.Module.float),
    "quantised": Loop(rate=0.1, after=each(lambda value: (value * 50).round() / 50)),
    "decay by hand": Loop(rate=1e-6, before=each(lambda value: 0.99 * value)),
    "clamped": Loop(rate=1, after_step=each(lambda value: value.clamp(-0.05, 0.05))),
    "centred": Loop(rate=1e-6, before=each(lambda value: value - value.mean())),
    "shrunk and perturbed": Loop(before=each(lambda value: 0.9 * value + 0.01 * torch.randn_like(value))),
    "fixed bias": Loop(after_step=lambda model: model[0].bias.data.copy_(torch.linspace(-1, 1, 16))),
    "reset head": Loop(before=reset_head),
    "reset head in a warm-up": Loop(warm_up=5, before=reset_head),
}


@pytest.mark.parametrize("share", [0.7, 1])
@pytest.mark.parametrize("name", HONEST)
def test_an_honest_loop_is_never_refused(name: str, share: float) -> None:
    HONEST[name].federate(share=share)


@pytest.mark.parametrize("reload", ["own", "own in float16", "fixed", "random", "zero"])
@pytest.mark.parametrize("name", [
    "bias before normalisation", "bias before normalisation, by hand", "Adam with weight decay", "unused layer",
    "frozen layer", "pruned"])
def test_a_reload_is_refused(name: str, reload: str) -> None:
    def replace(model: nn.Module) -> None:
        if reload in ("random", "zero"):
            new = {key: torch.randn(value.shape) * (reload == "random") for key, value in trained(model).items()}
        else:
            new = saved or trained(model)
        saved.update(new)
        model.load_state_dict(new, strict=False)

    def save(model: nn.Module) -> None:
        if reload != "fixed":
            saved.update({key: value if reload == "own" else value.half() for key, value in trained(model).items()})

    def trained(model: nn.Module) -> dict[str, torch.Tensor]:
        return {key: value.detach().clone() for key, value in model.named_parameters() if value.requires_grad}

    saved: dict[str, torch.Tensor] = {}
    loop = copy.copy(HONEST[name])
    loop.rate, loop.before, loop.after = 0.3, replace, save
    with pytest.raises(coppice.Refused, match="In round 1, .* your checkpoint"):
        loop.federate()


def test_a_reload_is_refused_however_small_the_steps_are() -> None:
    saved: dict[str, Any] = {}
    loop = Loop(
        optimiser=torch.optim.AdamW, rate=1e-5, before=lambda model: model.load_state_dict(saved, strict=False),
        after=lambda model: saved.update(copy.deepcopy(model.state_dict())))
    with pytest.raises(coppice.Refused, match="In round 1, .* your checkpoint"):
        loop.federate()


@pytest.mark.parametrize(("name", "warns"), [
    ("reset head", True), ("shrunk and perturbed", True), ("bias before normalisation", False),
    ("bias before normalisation, by hand", False), ("bfloat16", False), ("decay by hand", False), ("clamped", False)])
def test_only_a_doubtful_change_causes_a_warning(name: str, warns: bool, capsys: pytest.CaptureFixture[str]) -> None:
    HONEST[name].federate()
    assert capsys.readouterr().out.count("outside of its optimiser") == warns
