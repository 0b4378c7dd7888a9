"""Trains torchvision's ResNet-18 on CIFAR-10 in a coalition. The script 'run' starts it once for each role.

train.py save                 the operator saves the initial weights
train.py test --data DIR      the operator tests the models of the run
train.py north --data DIR     a partner trains, with north.invitation; so do east and west
"""

import argparse
import gzip
import math
from pathlib import Path

import numpy as np
import torch
from torch.nn.functional import cross_entropy
from torch.utils.data import DataLoader, RandomSampler, TensorDataset
from torchvision.models import resnet

import coppice

PARTNERS = ["north", "east", "west"]
BATCH, LEARNING_RATE = 20, 0.01

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("role", choices=["save", "test", *PARTNERS])
parser.add_argument("--data", type=Path, default=".", help="the directory of CIFAR-10's binary version")
parser.add_argument("--rounds", type=int, default=12)
parser.add_argument("--steps", type=int, default=600, help="of each partner, in all rounds together")
parser.add_argument("--narrow", action="store_true")
parser.add_argument("--proxy")
options = parser.parse_args()


def train(model, data, round):
    """An ordinary loop. Coppice keeps the pruned weights at zero."""
    steps = math.ceil(options.steps / options.rounds)
    loader = DataLoader(data, BATCH, sampler=RandomSampler(data, num_samples=steps * BATCH))
    optimiser = torch.optim.SGD(model.parameters(), LEARNING_RATE, momentum=0.9)
    model.train()
    total = 0.0
    for step, (images, labels) in enumerate(loader, start=round * steps):
        optimiser.param_groups[0]["lr"] = LEARNING_RATE * (1 - step / (steps * options.rounds))
        optimiser.zero_grad()
        loss = cross_entropy(model(images), labels)
        loss.backward()
        optimiser.step()
        total += loss.item()
    return total / steps


class NarrowResNet(resnet.ResNet):
    """The simplest rival of pruning: ResNet-18 with a quarter of the channels in its blocks."""

    def __init__(self):
        super().__init__(resnet.BasicBlock, [2, 2, 2, 2])
        self.fc = torch.nn.Linear(self.inplanes, 10)

    def _make_layer(self, block, planes, blocks, **more):
        return super()._make_layer(block, planes // 4, blocks, **more)


def read(pattern):
    """Each row has a label, and then the pixels."""
    files = sorted(options.data.glob(pattern))
    content = b"".join(gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes() for file in files)
    return np.frombuffer(content, np.uint8).reshape(-1, 1 + 3 * 32 * 32)


def share(rows, partner):
    """Real partners have different data, so each class is divided unevenly (Dirichlet 0.5)."""
    random = np.random.default_rng(0)
    bounds = random.dirichlet([0.5] * len(PARTNERS), 10).cumsum(1)
    owners = (random.random((len(rows), 1)) > bounds[rows[:, 0]]).sum(1)
    return rows[owners == PARTNERS.index(partner)]


def data_set(rows):
    images = torch.tensor(rows[:, 1:]).view(-1, 3, 32, 32)
    return TensorDataset((images / 255 - 0.47) / 0.25, torch.tensor(rows[:, 0]).long())


if options.role == "save":
    torch.manual_seed(0)  # not for partners, because nobody should be able to predict their batches
model = NarrowResNet() if options.narrow else resnet.resnet18(num_classes=10)

if options.role == "save":
    coppice.save(model, "network.npz")
elif options.role == "test":
    coppice.evaluate("coalition", model=model, data=data_set(read("test_batch.bin*")), loss=cross_entropy)
else:
    own = data_set(share(read("data_batch_*.bin*"), options.role))
    coppice.join(f"{options.role}.invitation", model=model, data=own, train=train, proxy=options.proxy)
    coppice.save(model, f"{options.role}.npz")
