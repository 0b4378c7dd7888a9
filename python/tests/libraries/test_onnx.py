"""Follows docs/models.md with the installed PyTorch, and loads exports in an older and a newer ONNX Runtime."""

import os
import re
import subprocess
import sys

import numpy as np
import onnx
import pytest
import torch
from torch import nn

LOAD = """
import sys, onnxruntime
options = onnxruntime.SessionOptions()
options.optimized_model_filepath = sys.argv[2]
onnxruntime.InferenceSession(sys.argv[1], options)
print(onnxruntime.__version__)
"""


def coppice(root, *words):
    done = subprocess.run([root / "coppice", *words], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def operators(file):
    return {node.op_type for node in onnx.load(file).graph.node}


def test_the_first_example_of_the_guide_is_read(root, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    exec(re.search(r"```python\n(.*?)```", (root / "docs/models.md").read_text(), re.S)[1], {})

    assert "2,114 parameters" in coppice(root, "model", "check", "my.onnx")


@pytest.mark.parametrize("has_bias", [False, True])
def test_the_advice_keeps_batch_normalisation(root, tmp_path, has_bias):
    guide = re.search(r"\*\*Batch normalisation\*\*.*?\n\n", (root / "docs/models.md").read_text(), re.S)[0]
    argument = re.search(r"`(\w+)=False`", guide)[1]
    blocks = [(nn.Conv2d(3, 3, 3, bias=has_bias), nn.BatchNorm2d(3), nn.ReLU()) for _ in range(6)]
    model = nn.Sequential(*sum(blocks, ()), nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(3, 8), nn.BatchNorm1d(8),
                          nn.ReLU(), nn.Linear(8, 2))
    images = torch.rand(4, 3, 16, 16)
    model(images)  # moves the running statistics

    def check(network, **advice):
        torch.onnx.export(network.eval(), (images,), tmp_path / "my.onnx", input_names=["x"],
                          dynamic_axes={"x": {0: "batch"}}, **advice)
        return coppice(root, "model", "check", tmp_path / "my.onnx")

    assert f"{argument}=False" in check(model[:-3])
    assert check(model, **{argument: False}).count(" batch norm ") == 7
    np.savez(tmp_path / "my.npz", inputs=images.numpy(), logits=model(images).detach().numpy())
    assert "agrees" in coppice(root, "model", "check", tmp_path, "--reference")


@pytest.mark.parametrize(("version", "directory"), [("1.26", "python/.venv/older-runtime"), ("1.32", "")])
def test_bitmaps_are_unpacked_while_loading(root, tmp_path, version, directory):
    packed, loaded = tmp_path / "packed.onnx", tmp_path / "loaded.onnx"
    coppice(root, "model", "export", "--model", root / "core/audit/src/test/resources/exports/lenet5/model.onnx",
            "--out", packed)
    environment = os.environ | ({"PYTHONPATH": str(root / directory)} if directory else {})

    printed = subprocess.check_output([sys.executable, "-c", LOAD, packed, loaded], env=environment, text=True)

    assert printed.startswith(version)
    assert "NonZero" in operators(packed)
    assert "NonZero" not in operators(loaded)
