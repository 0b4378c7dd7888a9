"""What an agent adds to the result of its trainer."""

import numpy as np
import pytest

from coppice.work import decay


def test_only_weights_decay_and_at_most_by_a_tenth() -> None:
    run = {
        "training": {"learningRate": 0.1, "learningRateDecay": 0.5, "localSteps": 20, "weightDecay": 0.1},
        "model": {"tensors": [{"shape": [1, 2]}, {"shape": [1]}]}}
    parameters = np.array([10, -20, 7], np.float32)
    assert decay(run, 0, parameters).tolist() == pytest.approx([1, -2, 0])
    assert decay(run, 2, parameters).tolist() == pytest.approx([0.5, -1, 0])
