"""The script of start_up.py. It simulates a few rounds of a tiny network, so that Coppice's start dominates."""

import coppice
import torch
from torch import nn

points = torch.randn(600, 8)
data = torch.utils.data.TensorDataset(points, (points.sum(1) > 0).long())
model = nn.Sequential(nn.Linear(8, 32), nn.ReLU(), nn.Linear(32, 2))
coppice.simulate(model=model, data=data, loss=nn.functional.cross_entropy, test=data, rounds=8, density=0.5)
