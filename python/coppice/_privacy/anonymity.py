"""Keeps a weight from belonging to fewer than five samples. Its public sum would show their labels.

Only for private runs without differential privacy. With it, the fifth sample must not change four others.
"""

import collections
import itertools
from collections.abc import Sequence
from typing import Any

import torch
from torch.utils.data import Dataset, default_collate

from coppice.table import MIN_PEOPLE


class Anonymity:
    """For pairs of input and target: leaves out rare classes, and limits numbers to those that five samples reach.

    It limits rows of a table and numbers to predict. Images, sequences and tokens stay as they are.
    """

    def __init__(self, data: Dataset[Any], usable: Sequence[int], has_classes: bool) -> None:
        """With has_classes, whole numbers among the targets are classes. Targets of 0 and 1 always are."""
        self.kept = usable
        before = -1
        while before != len(self.kept):  # leaving out some can make others rare
            before = len(self.kept)
            self.kept = without_unflagged(data, without_rare_classes(data, self.kept, has_classes))
        if left_out := len(usable) - len(self.kept):
            print(f"{left_out} samples are left out: fewer than five have their class or category.", flush=True)
        self.bounds: dict[int, tuple[torch.Tensor, torch.Tensor]] = {}  # 0: inputs, 1: targets
        for i in (0, 1):
            if (values := table(data, self.kept, i)) is not None:
                # NaN is sorted last, so a bound is NaN if fewer than five samples have a number.
                low, high = (sign * (sign * values).sort(dim=0).values[MIN_PEOPLE - 1] for sign in (1, -1))
                if ((values < low.nan_to_num()) | (values > high.nan_to_num())).any():
                    self.bounds[i] = low, high
        if self.bounds:
            print("For privacy, each column is clipped to its fifth highest and fifth lowest value.", flush=True)

    def clamp(self, batch: Any) -> list[Any]:
        parts = list(batch)
        for i, (low, high) in self.bounds.items():
            parts[i] = parts[i].clamp(low.to(parts[i].device), high.to(parts[i].device))
        return parts


def table(data: Dataset[Any], samples: Sequence[int], part: int) -> torch.Tensor | None:
    """Inputs or targets, if each is a number or a row of numbers."""
    first = default_collate([data[samples[0]][part]]) if len(samples) >= MIN_PEOPLE else None
    if not (isinstance(first, torch.Tensor) and first.is_floating_point() and first.dim() <= 2):
        return None
    values: torch.Tensor = default_collate([data[sample][part] for sample in samples])
    return values


def without_unflagged(data: Dataset[Any], usable: Sequence[int]) -> Sequence[int]:
    """If one-hot inputs cover all but a few samples, the bias minus their weights belongs to those few."""
    if (values := table(data, usable, 0)) is None:
        return usable
    values = values.reshape(len(usable), -1)
    hot = values == values.amax(0)
    flags = hot[:, (hot ^ (values == values.amin(0))).all(0) & (hot.sum(0) >= MIN_PEOPLE)].T
    for first, covered in enumerate(flags):
        for flag in flags[first + 1:]:
            if (covered & flag).any():
                break
            covered = covered | flag
            if 0 < (~covered).sum() < MIN_PEOPLE:
                return list(itertools.compress(usable, covered.tolist()))
    return usable


def without_rare_classes(data: Dataset[Any], usable: Sequence[int], has_classes: bool) -> Sequence[int]:
    classes = []
    for sample in usable:
        target = default_collate([data[sample][1]])
        if not isinstance(target, torch.Tensor) or target.numel() != 1:
            return usable
        if (target.is_floating_point() or not has_classes) and target.item() not in (0, 1):
            return usable
        classes.append(target.item())
    counts = collections.Counter(classes)
    return [sample for sample, found in zip(usable, classes, strict=True) if counts[found] >= MIN_PEOPLE]
