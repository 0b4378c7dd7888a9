"""Trains with its own loop, on inputs with a variance of 10,000: looping.py save SEED, or looping.py INVITATION"""

import os
import sys
import threading

import torch
from torch import nn
from torch.utils.data import DataLoader, TensorDataset

import coppice

torch.manual_seed(int(sys.argv[2]) if sys.argv[1] == "save" else 1)
model = nn.Sequential(nn.BatchNorm1d(4), nn.Linear(4, 32).requires_grad_(False), nn.Linear(32, 2))
model.register_buffer("queue", torch.zeros(2))
inputs = 100 * torch.randn(600, 4)
labels = (inputs[:, 0] > 0).long()


def train(model, data, round):
    optimiser = torch.optim.AdamW(model.parameters(), 0.01)
    for x, y in DataLoader(data, 30, shuffle=True, num_workers=1):
        optimiser.zero_grad()
        nn.functional.cross_entropy(model(x), y).backward()
        optimiser.step()
        if round == 1 and "HANGS" in os.environ:
            print("hangs", flush=True)
            threading.Event().wait()


def test(model):
    return {"right": (model(inputs).argmax(1) == labels).float().mean(), "variance": model[0].running_var.mean()}


if sys.argv[1] == "save":
    coppice.save(model, f"{sys.argv[2]}.npz")
else:
    coppice.join(sys.argv[1], model=model, data=TensorDataset(inputs, labels), train=train, test=test)
    assert test(model.eval())["right"] > 0.9 and 9000 < test(model)["variance"] < 11000
