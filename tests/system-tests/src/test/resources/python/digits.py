"""Trains the network in digits.onnx, which PyTorch has exported, on 60 digits: digits.py INVITATION TENTH"""

import gzip
import sys

import numpy as np
import torch
from torch import nn
from torch.utils.data import TensorDataset

import coppice


class Digits(nn.Module):
    def __init__(self):
        super().__init__()
        # Of two nearly equal values, max pooling may pick another one than Java. Then updates would differ.
        self.f = nn.Sequential(
            nn.Conv2d(1, 8, 3), nn.BatchNorm2d(8), nn.Hardswish(), nn.AvgPool2d(4), nn.Flatten(), nn.Linear(288, 10))

    def forward(self, images):
        return self.f(images)


def read(name, offset):
    with gzip.open(f"data/mnist/train-{name}-ubyte.gz") as file:
        return np.frombuffer(file.read(), np.uint8, offset=offset)


images = torch.tensor(read("images-idx3", 16).reshape(-1, 1, 28, 28)[int(sys.argv[2]):600:10] / np.float32(255))
labels = torch.tensor(read("labels-idx1", 8)[int(sys.argv[2]):600:10]).long()
coppice.join(
    sys.argv[1], model=Digits(), data=TensorDataset(images, labels), loss=nn.functional.cross_entropy, open_runs=True)
