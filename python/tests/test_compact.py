"""Models without cut units train like those with zeros in their place."""

import copy

import pytest
import torch
from torch import nn

import coppice
from coppice._torch.compact import without_cut_units


class Block(nn.Module):
    """Has a residual sum, a depthwise convolution, normalisation and a flatten."""

    def __init__(self) -> None:
        super().__init__()
        self.stem, self.stem_norm = nn.Conv2d(1, 8, 3, padding=1, bias=False), nn.BatchNorm2d(8)
        self.wide, self.wide_norm = nn.Conv2d(8, 16, 1, bias=False), nn.BatchNorm2d(16)
        self.depthwise = nn.Conv2d(16, 16, 3, padding=1, groups=16)
        self.narrow = nn.Conv2d(16, 8, 1)
        self.head = nn.Linear(8 * 36, 3)

    def forward(self, images: torch.Tensor) -> torch.Tensor:
        start = torch.relu(self.stem_norm(self.stem(images)))
        middle = torch.relu(self.depthwise(torch.relu(self.wide_norm(self.wide(start)))))
        return self.head(torch.flatten(start + self.narrow(middle), 1))


CUTS = {  # by layer, the rows and columns that are left
    "stem": (5, 1), "wide": (6, 5), "depthwise": (6, 1), "narrow": (5, 6), "head": (3, 5 * 36),
}


def masked(model: nn.Module) -> dict[str, torch.Tensor]:
    """Cuts units. Returns the active parameters."""
    active = {name: torch.ones_like(value, dtype=torch.bool) for name, value in model.state_dict().items()}
    for layer, (rows, columns) in CUTS.items():
        active[layer + ".weight"][rows:] = False
        active[layer + ".weight"][:, columns:] = False
        model.get_submodule(layer).weight.data *= active[layer + ".weight"]
    return active


def train(model: nn.Module, inputs: torch.Tensor) -> None:
    model.train()
    optimiser = torch.optim.SGD(model.parameters(), lr=0.1)
    for _ in range(3):
        optimiser.zero_grad()
        nn.functional.cross_entropy(model(inputs), torch.arange(len(inputs)) % 3).backward()
        for value in model.parameters():
            value.grad[value == 0] = 0
        optimiser.step()


def test_small_model_trains_the_same() -> None:
    torch.manual_seed(1)
    model, inputs = Block(), torch.randn(6, 1, 6, 6)
    small = without_cut_units(model, masked(model), inputs)
    assert small.model.head.weight.shape == (3, 5 * 36)
    whole = copy.deepcopy(model)
    train(small.model, inputs)
    train(whole, inputs)
    expected = whole.state_dict()
    for name, value in small.model.state_dict().items():
        if name in small.places:
            torch.testing.assert_close(
                value.flatten(), expected[name].flatten()[small.places[name]], rtol=1e-4, atol=1e-5)


def test_models_that_cannot_shrink_are_refused() -> None:
    class Fixed(Block):
        def forward(self, images: torch.Tensor) -> torch.Tensor:
            return super().forward(images) + self.narrow.weight.view(8 * 16).sum()

    model, inputs = Fixed(), torch.randn(6, 1, 6, 6)
    with pytest.raises(coppice.Refused, match="fails after layer head"):
        without_cut_units(model, masked(model), inputs)


def test_the_small_module_is_an_ordinary_one_and_its_checkpoint_loads(device: str) -> None:
    model, inputs = Block(), torch.randn(6, 1, 6, 6, device=device)
    masked(model)
    train(model.to(device), inputs)
    before = copy.deepcopy(model.state_dict())
    small = coppice.compact(torch.nn.DataParallel(model), inputs)
    torch.testing.assert_close(model.state_dict(), before)
    torch.testing.assert_close(small.eval()(inputs), model.eval()(inputs), atol=1e-2, rtol=1e-2)
    assert repr(small.depthwise) == repr(nn.Conv2d(6, 6, 3, padding=1, groups=6))
    assert (small.wide.in_channels, small.wide_norm.num_features, small.head.in_features) == (5, 6, 180)

    loaded = coppice.load_compact(Block().to(device), small.state_dict())
    assert repr(loaded) == repr(small) and torch.equal(loaded.eval()(inputs), small(inputs))
    with pytest.raises(coppice.Refused, match="no tensor 'weight'"):
        coppice.load_compact(nn.Linear(1, 1), small.state_dict())
    with pytest.raises(coppice.Refused, match="weight is .8, 4., not .4, 4."):
        coppice.load_compact(nn.Linear(4, 4), nn.Linear(4, 8).state_dict())


def test_single_pruned_weights_make_no_smaller_module() -> None:
    model = nn.Sequential(nn.Linear(4, 8), nn.ReLU(), nn.Linear(8, 3))
    model[0].weight.data[0] = 0
    with pytest.raises(coppice.Refused, match="layer 2 still reads"):
        coppice.compact(model, torch.zeros(1, 4))


def test_a_module_that_stays_whole_says_so(capsys: pytest.CaptureFixture[str]) -> None:
    model, inputs = Block(), torch.zeros(1, 1, 6, 6)
    coppice.compact(model, inputs)
    assert "lost no channel" in capsys.readouterr().out
    masked(model)
    coppice.compact(model, inputs)
    assert not capsys.readouterr().out
