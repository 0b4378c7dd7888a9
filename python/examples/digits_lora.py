"""Fine-tunes a small transformer by LoRA adapters. Only they travel: a sixth of the weights.

The operator trains the transformer on public digits. Those of the partners are mirrored.

python digits_lora.py save adapters.npz          writes base.pt, which each partner needs, and the adapters
python digits_lora.py clinic-a.invitation 1      takes part; in this example, each of three partners has a third
"""
import gzip
import sys

import numpy as np
import torch
from torch import nn
from torch.nn.utils.parametrize import register_parametrization
from torch.utils.data import DataLoader, TensorDataset

import coppice


class Adapter(nn.Module):
    def __init__(self, outputs, inputs, rank=4):
        super().__init__()
        self.down = nn.Parameter(torch.randn(rank, inputs) / inputs**0.5)
        self.up = nn.Parameter(torch.zeros(outputs, rank))

    def forward(self, weight):
        return weight + self.up @ self.down


def digits(part, own):
    with gzip.open(f"data/mnist/{part}-images-idx3-ubyte.gz") as images, gzip.open(
            f"data/mnist/{part}-labels-idx1-ubyte.gz") as labels:
        rows = np.frombuffer(images.read(), np.uint8, offset=16).reshape(-1, 28, 28)[own] / np.float32(255)
        return torch.tensor(rows), torch.tensor(np.frombuffer(labels.read(), np.uint8, offset=8)[own]).long()


def train(model, data):
    """One epoch. The operator pretrains with it, and each partner runs it once per round."""
    optimiser = torch.optim.AdamW(model.parameters(), 0.002)
    losses = []
    for rows, labels in DataLoader(data, batch_size=50, shuffle=True):
        optimiser.zero_grad()
        loss = nn.functional.cross_entropy(model(rows), labels)
        loss.backward()
        optimiser.step()
        losses.append(loss.item())
    return np.mean(losses)


layer = nn.TransformerEncoderLayer(32, nhead=2, dim_feedforward=64, dropout=0, batch_first=True)
model = nn.Sequential(nn.Linear(28, 32), nn.TransformerEncoder(layer, 2), nn.Flatten(), nn.Linear(28 * 32, 10))
if sys.argv[1] == "save":
    train(model, TensorDataset(*digits("t10k", slice(None))))
    torch.save(model.state_dict(), "base.pt")
model.load_state_dict(torch.load("base.pt"))
model.requires_grad_(False)
for module in list(model.modules()):
    if isinstance(module, nn.Linear):
        register_parametrization(module, "weight", Adapter(*module.weight.shape))
if sys.argv[1] == "save":
    coppice.save(model, sys.argv[2])
else:
    rows, labels = digits("train", slice(int(sys.argv[2]) - 1, None, 3))
    coppice.join(sys.argv[1], model=model, data=TensorDataset(rows.flip(2), labels), train=train)
