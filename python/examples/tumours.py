"""Three clinics train one network on their measurements of tumours.

python tumours.py save tumours.npz          initial weights, with which the operator defines the run
python tumours.py clinic-a.invitation 1     takes part; in this example, each clinic has a quarter of a file
python tumours.py coalition 4               the operator tests the models on the last quarter

These clinics have too few patients for differential privacy, so say no when you are asked about it.
"""
import sys

import numpy as np
import torch
from torch import nn
from torch.utils.data import TensorDataset

import coppice

model = nn.Sequential(nn.Linear(30, 64), nn.Mish(), nn.Linear(64, 2))
if sys.argv[1] == "save":
    coppice.save(model, sys.argv[2])
else:
    rows = np.genfromtxt("data/breast-cancer/breast-cancer.csv", delimiter=",", skip_header=1, dtype=str)
    values = torch.tensor(rows[:, :-1].astype(np.float32))
    scaled = (values - values.mean(0)) / values.std(0)  # all partners must scale their data in the same way
    own = slice(int(sys.argv[2]) - 1, None, 4)
    data = TensorDataset(scaled[own], torch.tensor(rows[:, -1] == "malignant").long()[own])
    take_part = coppice.join if sys.argv[1].endswith(".invitation") else coppice.evaluate
    take_part(sys.argv[1], model=model, data=data, loss=nn.functional.cross_entropy)
    coppice.save(model, "trained.npz")
