"""The warning about swapped labels."""

import numpy as np
import pytest
import torch
from torch.utils.data import TensorDataset

from coppice.labels import doubt
from coppice.records import Record
from coppice.training import TorchTrainer


@pytest.mark.parametrize(("classes", "text"), [(2, "its AUC is 0.00, but 1.00"), (3, "100% of class 0")])
def test_swapped_labels_are_doubted_only_if_the_model_is_good(classes: int, text: str) -> None:
    labels = torch.arange(60) % classes

    def answers(targets: torch.Tensor) -> Record:
        data = TensorDataset(torch.eye(classes)[labels], targets)
        model = torch.nn.Linear(classes, classes, bias=False)
        trainer = TorchTrainer(model, data, torch.nn.CrossEntropyLoss(), None, None)
        found = trainer.test_own(np.eye(classes, dtype=np.float32).flatten()).judged.answers
        assert found
        return found[1]

    right, swapped = answers(labels), answers(classes - 1 - labels)
    assert text in str(doubt(swapped, right))
    assert doubt(right, right) is None
    assert doubt(swapped, swapped) is None
