"""Adds 0.01 to each weight in each round, and starts fast: counting.py INVITATION WEIGHTS [RUN], or save"""

import sys

import numpy as np

import coppice


class Counting:
    def get_parameters(self, config):
        return [np.zeros((2, int(sys.argv[2])))]

    def fit(self, parameters, config):
        return [parameters[0] + 0.01], 50, {}


if sys.argv[1] == "save":
    for weights in (2, 3):
        coppice.save([np.zeros((2, weights))], f"{weights}.npz")
else:
    trained, = coppice.join(sys.argv[1], client=Counting(), run=next(iter(sys.argv[3:]), None))
    print(f"counted to {trained.mean() * 100:.0f}")
