#!/usr/bin/env python3
"""Training losses with the server optimisers of Flower, in NumPy: the figures that OptimiserTest compares with.

Three partners with different classes train a logistic regression, each on all of its samples. The server does what
Flower's FedAvg and FedAdam (eta=0.03, beta_1=0.9, beta_2=0.99, tau=0.001) do with the mean of their
models. Newer versions of Flower's FedAdam also correct the first rounds' bias, which Reddi et al. do not.
"""

import numpy as np

PARTNERS, SAMPLES, INPUTS, CLASSES = 3, 30, 4, 3
ROUNDS, STEPS, RATE = 20, 5, 0.5


def partner(number):
    """Inputs and classes of a partner. It lacks one class."""
    sample, value = np.mgrid[:SAMPLES, :INPUTS]
    classes = (np.arange(SAMPLES) % 2 + number) % CLASSES
    inputs = np.sin(number + 3 * sample + value * value) + (value % CLASSES == classes[:, None])
    return inputs, np.eye(CLASSES)[classes]


def train(weights, inputs, targets):
    """Some steps of SGD on all samples. Returns the new weights and the mean loss."""
    losses = []
    for _ in range(STEPS):
        outputs = np.exp(inputs @ weights[:-1] + weights[-1])
        outputs /= outputs.sum(axis=1, keepdims=True)
        losses.append(-np.log((outputs * targets).sum(axis=1)).mean())
        error = (outputs - targets) / SAMPLES
        weights = weights - RATE * np.vstack([inputs.T @ error, error.sum(axis=0)])
    return weights, np.mean(losses)


def curve(rule):
    data = [partner(number) for number in range(PARTNERS)]
    weights = np.zeros((INPUTS + 1, CLASSES))
    first, second, losses = np.zeros_like(weights), np.zeros_like(weights), []
    for _ in range(ROUNDS):
        trained = [train(weights, *part) for part in data]
        losses.append(np.mean([loss for _, loss in trained]))
        change = np.mean([result for result, _ in trained], axis=0) - weights
        if rule == "FedAvg":
            weights = weights + change
        else:
            first = 0.9 * first + 0.1 * change
            second = 0.99 * second + 0.01 * change**2
            weights = weights + 0.03 * first / (np.sqrt(second) + 0.001)
    return losses


for name in ("FedAvg", "FedAdam"):
    print(f"{name:8}", *(f"{loss:.5f}" for loss in curve(name)[::4]))
