"""Trains in two runs while samples arrive, and says which ones each round has used: growing.py INVITATION"""

import sys

import torch

import coppice

inputs = torch.randn(110, 2)
everybody = list(zip(inputs, inputs @ torch.tensor([[1.0], [-0.5]]), range(110), strict=True))
model = torch.nn.Linear(2, 1, bias=False)


def step(model, batch):
    if len(batch[2]) > 2 and model.training:  # neither the trial nor the final score
        print(f"used {len(batch[2].unique())} of {len(data)}")
        if len(data) == 61:
            data.extend(everybody[61:])
    return torch.nn.functional.mse_loss(model(batch[0]), batch[1])


for run, count in (("before", 60), ("after", 61)):
    data = everybody[:count]
    coppice.join(sys.argv[1], model=model, data=data, step=step, run=run)

trained, opened = model.weight.clone(), coppice.open("script")
assert trained.all() and not opened.load(model, -1)["weight"].any()
assert opened.load(model)["weight"].equal(trained)
