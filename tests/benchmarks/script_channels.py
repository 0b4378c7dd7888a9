"""Lets a script's ResNet lose three quarters of its multiplications. Needs the Python package and onnxruntime.

    python tests/benchmarks/script_channels.py DATA ROUNDS SEED

DATA holds the gzipped batches of CIFAR-10. Three simulated partners share the training images at random, and each
trains one epoch per round with its own AdamW loop, in bfloat16. The rivals take the same steps: the unpruned module,
and the small shape from new weights.
"""

import gzip
import math
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import coppice
import numpy as np
import onnxruntime
import torch
from torch import nn
from torch.utils.data import DataLoader, TensorDataset
from torch.utils.flop_counter import FlopCounterMode

EXAMPLE = torch.zeros(1, 3, 32, 32)


def convolution(inputs: int, outputs: int, size: int, stride: int) -> nn.Module:
    return nn.Sequential(nn.Conv2d(inputs, outputs, size, stride, size // 2, bias=False), nn.BatchNorm2d(outputs))


class Block(nn.Module):
    def __init__(self, inputs: int, outputs: int, stride: int) -> None:
        super().__init__()
        self.first, self.second = convolution(inputs, outputs, 3, stride), convolution(outputs, outputs, 3, 1)
        self.shortcut = nn.Identity() if stride == 1 else convolution(inputs, outputs, 1, stride)

    def forward(self, maps: torch.Tensor) -> torch.Tensor:
        return torch.relu(self.second(self.first(maps).relu()) + self.shortcut(maps))


def resnet8() -> nn.Module:
    return nn.Sequential(
        convolution(3, 32, 3, 1), nn.ReLU(), Block(32, 32, 1), Block(32, 64, 2), Block(64, 128, 2),
        nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(128, 10))


def read(file: Path) -> TensorDataset:
    rows = torch.tensor(np.frombuffer(gzip.decompress(file.read_bytes()), np.uint8).reshape(-1, 3073))
    return TensorDataset(rows[:, 1:].reshape(-1, 3, 32, 32) / 64 - 1.9, rows[:, 0].long())


def augmented(images: torch.Tensor) -> torch.Tensor:
    images = torch.where(torch.rand(len(images), 1, 1, 1) < 0.5, images.flip(3), images)
    top, left = torch.randint(9, (2,)).tolist()
    return nn.functional.pad(images, (4, 4, 4, 4))[..., top:top + 32, left:left + 32]


def macs(model: nn.Module) -> int:
    with FlopCounterMode(display=False) as counter:
        model.eval()(EXAMPLE)
    return int(counter.get_total_flops()) // 2


def predictors(model: nn.Module, file: Path) -> dict[str, Callable[[torch.Tensor], object]]:
    model.to(memory_format=torch.contiguous_format)  # type: ignore[call-overload]
    coppice.save(model, file, EXAMPLE)
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(file, options)
    return {"PyTorch": model.eval(), "ONNX Runtime": lambda images: session.run(None, {"input": images.numpy()})}


@torch.inference_mode()
def speedup(whole: Callable[[torch.Tensor], object], small: Callable[[torch.Tensor], object], batch: int) -> float:
    """The median ratio of calls that take turns, so that a busy machine slows both."""
    images = torch.randn(batch, 3, 32, 32)

    def seconds(predict: Callable[[torch.Tensor], object]) -> float:
        start = time.perf_counter()
        predict(images)
        return time.perf_counter() - start

    return statistics.median(seconds(whole) / seconds(small) for _ in range(max(30, 1000 // batch)))


def main(folder: Path, rounds: int, seed: int, work: Path) -> None:
    data, held_out = read(folder / "data_batch_1.bin.gz"), read(folder / "test_batch.bin.gz")

    def train(model: nn.Module, data: Any, round: int) -> None:
        optimiser = torch.optim.AdamW(model.parameters(), 0.003 * (1 + math.cos(math.pi * round / rounds)))
        model.train().to(memory_format=torch.channels_last)  # type: ignore[call-overload]
        for images, labels in DataLoader(data, 64, shuffle=True, drop_last=True):
            optimiser.zero_grad()
            with torch.autocast("cpu"):
                loss = nn.functional.cross_entropy(model(augmented(images)), labels)
            loss.backward()
            optimiser.step()

    def trained(name: str, model: nn.Module, limit: int | None = None) -> nn.Module:
        run = coppice.simulate(
            model=model, data=data, train=train, rounds=rounds, max_macs=limit, directory=work / name)
        model = coppice.compact(model, EXAMPLE).eval()
        with torch.inference_mode():
            right = sum(int((model(x).argmax(1) == y).sum()) for x, y in DataLoader(held_out, 250))
        print(f"RESULT {name}: accuracy {right / len(held_out):.4f}, {macs(model):,} multiplications,"
              f" {sum(run.traffic) / 1e6:.1f} MB", flush=True)
        return model

    torch.manual_seed(seed)
    small = trained("pruned", model := resnet8(), macs(model) // 4)
    print("RESULT widths", [layer.out_channels for layer in small.modules() if isinstance(layer, nn.Conv2d)])
    torch.manual_seed(seed)
    whole = trained("unpruned", resnet8())
    new = coppice.load_compact(resnet8(), small.state_dict())
    for layer in new.modules():
        if isinstance(layer, (nn.Conv2d, nn.BatchNorm2d, nn.Linear)):
            layer.reset_parameters()
    trained("from scratch", new)

    torch.set_num_threads(1)
    slow, quick = predictors(whole, work / "whole.onnx"), predictors(small, work / "small.onnx")
    for runtime in slow:
        for batch in (1, 64):
            ratio = speedup(slow[runtime], quick[runtime], batch)
            print(f"RESULT {runtime}, batch {batch}: {ratio:.2f} times as quick")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as directory:
        main(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]), Path(directory))
