"""Judges what a network answers to a test set, by the same figures as Coppice's own evaluation."""

import math
from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
import torch

from coppice._trainer import Judged, Record

Values = npt.NDArray[np.float64]


class Answers(NamedTuple):
    """A value for each sample. With several classes, it is the class; with two, it is positive for the second one."""

    classes: int  # 1 if the network has one output
    values: torch.Tensor
    right: torch.Tensor


def answers(outputs: Any, targets: Any) -> Answers | None:
    """The answers in a batch; None if a sample has more than one, or they are of an unknown kind."""
    if not isinstance(outputs, torch.Tensor) or not isinstance(targets, torch.Tensor):
        return None
    if outputs.numel() == targets.numel() == len(targets):
        return Answers(1, outputs.flatten(), targets.flatten())
    if outputs.ndim != 2 or targets.ndim != 1 or targets.is_floating_point():
        return None
    is_class = (targets >= 0) & (targets < outputs.shape[1])  # others are an ignore_index, such as -100
    outputs, targets = outputs[is_class], targets[is_class]
    two = outputs.shape[1] == 2
    return Answers(outputs.shape[1], outputs[:, 1] - outputs[:, 0] if two else outputs.argmax(1), targets)


def middle(loss: Any, outputs: torch.Tensor, targets: torch.Tensor) -> float:
    """Where a single output changes from class 0 to class 1: 0.5 for probabilities, 0 for what is not one yet."""
    half = torch.full_like(outputs[:1], 0.5)
    costs = [loss(half, torch.full_like(targets[:1], label)) for label in (0, 1)]
    return 0.5 if torch.isclose(*costs) else 0


def loss_of_mean(loss: Any, outputs: Any, targets: Any, found: Answers | None) -> float:
    """The loss of answering a batch's mean target; NaN unless the network has one output."""
    if not found or found.classes > 1:
        return math.nan
    return float(loss(torch.full_like(outputs, float(targets.float().mean())), targets))


def judged(batches: list[Answers | None], middle: Callable[[], float]) -> Judged:
    """The accuracy, and the answers as in the log. A single output is a class if all right answers are 0 or 1.

    The function middle says where such an output changes from class 0 to class 1.
    """
    known = [batch for batch in batches if batch]
    if not known or len(known) < len(batches):
        return Judged()
    values, right = (
        torch.cat(parts).double().cpu().numpy()
        for parts in ([batch.values for batch in known], [batch.right for batch in known]))
    classes = known[0].classes
    if classes == 1 and not np.isin(right, (0, 1)).all():
        return Judged(0, number_answers(values, right))
    given = (values > (middle() if classes == 1 else 0)) if classes <= 2 else values
    counts = {
        name: np.bincount(labels.astype(int), minlength=max(2, classes)).tolist()
        for name, labels in (("samples", right), ("predicted", given), ("correct", right[given == right]))}
    area = area_under_curve(values[right == 0], values[right == 1]) if classes <= 2 else None
    return Judged(float((given == right).mean()), {**counts, "auc": area})


def number_answers(values: Values, right: Values) -> Record:
    errors, offsets = values - right, right - right.mean()
    return {
        name: float(figures.mean()) for name, figures in (
            ("error", abs(errors)), ("distance", abs(offsets)), ("squaredError", errors**2), ("offset", offsets),
            ("squaredOffset", offsets**2))}


def area_under_curve(negative: Values, positive: Values) -> float | None:
    """How often a sample of class 1 gets a higher value than one of class 0."""
    if not len(negative) or not len(positive):
        return None
    lower, upper = (np.searchsorted(np.sort(negative), positive, side) for side in ("left", "right"))
    return float((lower + upper).mean()) / 2 / len(negative)
