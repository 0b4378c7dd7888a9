"""The training of `coppice demo` in PyTorch, for flower_app.py. Each process has one copy of the network."""

import functools
import os
import pathlib
import threading

import numpy as np
from pytorch_mnist import CLASSES, Agent, idx
from pytorch_step import BATCH, lenet5, torch

DATA, SEED = pathlib.Path(os.environ["DATA"]), int(os.environ["SEED"])
STEPS = 20

torch.manual_seed(SEED)
model = lenet5().to(memory_format=torch.channels_last)  # the faster layout on a CPU
parameters = list(model.parameters())
in_use = threading.Lock()


@functools.cache
def digits(split):
    return idx(DATA, f"{split}-images-idx3-ubyte").unsqueeze(1), idx(DATA, f"{split}-labels-idx1-ubyte").long()


@functools.cache
def owners(clients):
    """The client of each image. Each class is shared by Dirichlet 0.5."""
    random = np.random.default_rng(SEED)
    limits = random.dirichlet([0.5] * clients, CLASSES).cumsum(1)[digits("train")[1].numpy()]
    return (limits < random.random((len(limits), 1))).sum(1)


def weights():
    return [parameter.detach().numpy().copy() for parameter in parameters]


@torch.no_grad()
def load(arrays):
    for parameter, array in zip(parameters, arrays, strict=True):
        parameter.copy_(torch.from_numpy(array))


def train(arrays, client, clients, number, rate):
    with in_use:
        images, labels = digits("train")
        agent = Agent(np.flatnonzero(owners(clients) == client), hash((SEED, client, number)))
        load(arrays)
        for _ in range(STEPS):
            batch = agent.batch(BATCH)
            loss = torch.nn.functional.cross_entropy(model(images[batch] / 255), labels[batch])
            gradients = torch.autograd.grad(loss, parameters)
            with torch.no_grad():  # torch.optim takes seconds to load
                torch._foreach_add_(parameters, gradients, alpha=-rate)
        return weights()


@torch.no_grad()
def accuracy(arrays):
    load(arrays)
    images, labels = digits("t10k")
    answers = torch.cat([model(part / 255).argmax(1) for part in images.split(100)])
    return (answers == labels).float().mean().item()
