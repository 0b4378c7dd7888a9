"""The figures from which the partner warns of swapped labels. LabelCheckTest has its side."""

import numpy as np
import torch
from torch.utils.data import TensorDataset

from coppice._torch.sgd import SgdTrainer
from coppice._trainer import Record


def answers(classes: int, swapped: bool) -> Record:
    labels = torch.arange(60) % classes
    data = TensorDataset(torch.eye(classes)[labels], classes - 1 - labels if swapped else labels)
    model = torch.nn.Linear(classes, classes, bias=False)
    trainer = SgdTrainer(model, data, torch.nn.CrossEntropyLoss(), None, None)
    found = trainer.test_own(np.eye(classes, dtype=np.float32).flatten()).judged.answers
    assert found
    return found


def test_swapped_labels_show_in_the_figures_of_the_training_data() -> None:
    assert [answers(2, swapped)["auc"] for swapped in (False, True)] == [1, 0]
    assert [answers(3, swapped)["correct"] for swapped in (False, True)] == [[20, 20, 20], [0, 20, 0]]
