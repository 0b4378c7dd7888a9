"""Adds 0.01 to each weight in each round, and starts fast: counting.py INVITATION WEIGHTS [RUN], or save

In round FAULTY_ROUND, it adds 1.51 instead, and in FAILING_ROUND, it raises an error.
If ACCEPTS names its directory, it first accepts RUN's weights.
"""

import os
import sys

import numpy as np

import coppice


class Counting:
    def get_parameters(self, config):
        return [np.zeros((2, int(sys.argv[2])))]

    def fit(self, parameters, config):
        if config["server_round"] - 1 == int(os.environ.get("FAILING_ROUND", "-9")):
            raise OSError("the disk is gone")
        is_faulty = config["server_round"] - 1 == int(os.environ.get("FAULTY_ROUND", "-9"))
        return [parameters[0] + (1.51 if is_faulty else 0.01)], 50, {}


if sys.argv[1] == "save":
    for weights in (2, 3):
        coppice.save([np.zeros((2, weights))], f"{weights}.npz")
else:
    if "ACCEPTS" in os.environ:
        coppice.open(os.environ["ACCEPTS"], sys.argv[3]).accept()
    trained, = coppice.join(sys.argv[1], client=Counting(), run=next(iter(sys.argv[3:]), None))
    coppice.save([trained], "trained.npz")
    print(f"counted to {trained.mean() * 100:.0f}")
