"""Keeps a weight from belonging to fewer than five samples. Its public sum would show their labels.

Only for private runs without noise: under differential privacy, the fifth sample must not change four others.
"""

import collections
from collections.abc import Sequence
from typing import Any

import torch
from torch.utils.data import Dataset, default_collate

LEAST_PEOPLE = 5
CHUNK = 256


class Anonymity:
    """For pairs of input and target: leaves out rare classes, and limits numbers to those that five samples reach.

    It limits rows of a table and numbers to predict. Pictures, sequences and tokens stay as they are.
    """

    def __init__(self, data: Dataset[Any], usable: Sequence[int]) -> None:
        self.usable = usable
        self.kept = without_rare_classes(data, usable)
        self.extremes: dict[int, torch.Tensor] = {}  # the five lowest and highest values; 0: inputs, 1: targets
        if len(self.kept) < 2 * LEAST_PEOPLE:
            return
        parts = [i for i, part in enumerate(default_collate([data[self.kept[0]]])) if is_table(part)]
        for start in range(0, len(self.kept) if parts else 0, CHUNK):
            batch = default_collate([data[sample] for sample in self.kept[start:start + CHUNK]])
            for i in parts:
                values = torch.cat([batch[i], self.extremes.get(i, batch[i][:0])]).sort(dim=0).values
                self.extremes[i] = torch.cat([values[:LEAST_PEOPLE], values[-LEAST_PEOPLE:]])
        if any((values[0] < values[LEAST_PEOPLE - 1]).any() or (values[-1] > values[-LEAST_PEOPLE]).any()
               for values in self.extremes.values()):
            print("Values that are higher or lower than those of five samples count as that limit.", flush=True)

    def clamp(self, batch: Any) -> list[Any]:
        parts = list(batch)
        for i, values in self.extremes.items():
            low, high = values[LEAST_PEOPLE - 1:LEAST_PEOPLE + 1].to(parts[i].device)
            parts[i] = parts[i].clamp(low, high)
        return parts


def is_table(part: Any) -> bool:
    return isinstance(part, torch.Tensor) and part.is_floating_point() and part.dim() <= 2


def without_rare_classes(data: Dataset[Any], usable: Sequence[int]) -> Sequence[int]:
    classes = []
    for sample in usable:
        target = default_collate([data[sample][1]])
        if not isinstance(target, torch.Tensor) or target.numel() != 1:
            return usable
        if target.is_floating_point() and target.item() not in (0, 1):
            return usable
        classes.append(target.item())
    counts = collections.Counter(classes)
    kept = [sample for sample, found in zip(usable, classes, strict=True) if counts[found] >= LEAST_PEOPLE]
    if len(kept) < len(usable):
        print(f"{len(usable) - len(kept)} samples are left out: fewer than five have their class.", flush=True)
    return kept
