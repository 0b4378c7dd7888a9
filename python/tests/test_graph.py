"""The graph with which a run cuts a script's channels. Java reads it, and the module tries the deepest cut."""

import numpy as np
import onnx
import pytest
import torch
from onnx.reference import ReferenceEvaluator
from torch import nn

import coppice

EXAMPLE = torch.zeros(1, 3, 8, 8)


class Tangled(nn.Module):
    """Declares its layers in another order than it uses them. It scales, joins, gates and adds channels."""

    def __init__(self):
        super().__init__()
        self.head = nn.Linear(32 * 16, 3, bias=False)
        self.joined_norm, self.norm = nn.BatchNorm2d(64), nn.BatchNorm2d(32)
        self.stem, self.grown, self.mixed = nn.Conv2d(3, 32, 3, 1, 1), nn.Conv2d(32, 32, 1), nn.Conv2d(64, 32, 1)
        self.depthwise, self.gate = nn.Conv2d(32, 32, 3, 1, 1, groups=32), nn.Conv2d(32, 32, 1)
        self.register_buffer("mean", torch.full((1, 3, 1, 1), 0.123456))
        self.register_buffer("deviation", torch.full((1, 3, 1, 1), 0.654321), persistent=False)
        self.factor = 1 + torch.rand(1).item()

    def forward(self, images):
        start = self.norm(self.stem((images - self.mean) / self.deviation * self.factor)).relu()
        mixed = self.depthwise(self.mixed(self.joined_norm(torch.cat([start, self.grown(start)], 1)).relu()))
        mixed = mixed * self.gate(mixed.mean((2, 3), keepdim=True)).sigmoid()
        return self.head(nn.functional.max_pool2d(mixed, 2).flatten(1))


class Counting(nn.Module):
    def __init__(self):
        super().__init__()
        self.conv, self.head = nn.Conv2d(3, 32, 3), nn.Linear(32 * 36, 3)

    def forward(self, images):
        return self.head(self.conv(images).relu().view(-1, 32 * 36))


def test_the_graph_has_no_value_of_the_module_or_the_example(tmp_path, capsys):
    def graph(example):
        model = Tangled()
        model.deviation += torch.rand(1)
        model.mean += torch.rand(1)
        before = {name: value.clone() for name, value in model.state_dict().items()}
        coppice.save(model, tmp_path / "network.npz", example)
        torch.testing.assert_close(model.state_dict(), before, rtol=0, atol=0)
        assert model.training
        return np.load(tmp_path / "network.npz")["graph:"].tobytes()

    assert graph(EXAMPLE) == graph(torch.randn(5, 3, 8, 8))
    assert "multiplications" in capsys.readouterr().out


def test_signals_and_compiled_parts_can_be_cut(tmp_path):
    convolutions = nn.Sequential(nn.Conv1d(3, 32, 3), nn.GELU(), nn.Dropout(), nn.Conv1d(32, 32, 3))
    model = nn.Sequential(torch.compile(convolutions), nn.Flatten(), nn.Linear(32 * 16, 1))
    coppice.save(model, tmp_path / "network.npz", torch.zeros(1, 3, 20))
    assert {"graph:", "0.3.weight"} <= set(np.load(tmp_path / "network.npz"))


def frozen():
    model = Tangled()
    model.grown.requires_grad_(False)
    return model


def with_spare_layer():
    model = Tangled()
    model.spare = nn.Linear(2, 2)
    return model


@pytest.mark.parametrize(("model", "why"), [
    (Counting, "after layer conv.*torch.flatten"),
    (frozen, "Layer grown is frozen"),
    (with_spare_layer, "spare.weight does not take part"),
    (lambda: nn.Sequential(nn.Conv2d(3, 8, 8), nn.PReLU(), nn.Flatten()), "nn.PReLU in layer 1 "),
    (lambda: nn.Sequential(nn.Conv2d(3, 8, 5), nn.AdaptiveAvgPool2d(7), nn.Flatten()), "cannot export layer 1"),
    (lambda: nn.Sequential(nn.utils.parametrizations.weight_norm(nn.Conv2d(3, 8, 8))), "Layer 0 computes its weight"),
    (lambda: nn.Linear(5, 3), r"inputs of \[2, 3, 8, 8\]; example="),
])
def test_a_module_that_cannot_be_cut_is_refused_with_its_layer(model, why, tmp_path):
    with pytest.raises(coppice.Refused, match=why):
        coppice.save(model(), tmp_path / "network.npz", EXAMPLE)
    assert not list(tmp_path.iterdir())


def test_an_onnx_file_computes_the_same_for_any_batch(tmp_path):
    model, images = Tangled(), torch.randn(3, 3, 8, 8)
    coppice.save(model, tmp_path / "model.onnx", EXAMPLE)
    found, = ReferenceEvaluator(onnx.load(tmp_path / "model.onnx")).run(None, {"input": images.numpy()})
    np.testing.assert_allclose(found, model.eval()(images).detach(), atol=1e-4)
    with pytest.raises(coppice.Refused, match="example="):
        coppice.save(model, tmp_path / "model.onnx")
