"""What the rest of the package needs from whoever computes a network."""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, Protocol

from coppice.records import Arrays, Flags, Floats, Record

SUFFIXES = {"WEIGHT": "weight", "BIAS": "bias", "RUNNING_MEAN": "running_mean", "RUNNING_VARIANCE": "running_var"}


@dataclass(frozen=True)
class Work:
    """What a round asks of a trainer."""

    round: int
    steps: int
    batch: int
    learning_rate: float
    parameters: Floats  # pruned ones are zero
    mask: Flags
    seed: list[int] | None  # of the batches; without it, nobody may be able to guess them
    needs_gradients: bool  # also those of pruned weights
    class_weights: list[float] | None = None  # how much a sample of each class counts
    sensitivity: float | None = None  # for DP-SGD: the longest vector that a record may add, in whole numbers


@dataclass(frozen=True)
class Trained:
    """What a trainer has found."""

    delta: Floats  # the change of all parameters; with differential privacy, in whole numbers
    gradients: Floats  # summed over the steps, also those of pruned parameters
    loss: float | None


class Judged(NamedTuple):
    """How good the answers to a test set are."""

    accuracy: float = math.nan  # unknown if answers are neither classes nor numbers; 0 for numbers
    answers: tuple[str, Record] | None = None  # as in the log: a type, and its fields


@dataclass(frozen=True)
class Tested:
    samples: int
    loss: float
    judged: Judged = Judged()

    def __str__(self) -> str:
        named = {**figures(*self.judged), "loss": self.loss}
        return ", ".join(f"{name.replace('_', ' ')} {value:.4f}" for name, value in named.items())


def figures(accuracy: float, answers: tuple[str, Record] | None) -> dict[str, float]:
    """What people judge a model by."""
    if answers and answers[0].endswith("NumberAnswers"):
        numbers = answers[1]
        variance = numbers["squaredOffset"] - numbers["offset"]**2
        r2 = 1 - numbers["squaredError"] / variance if variance else math.nan
        return {"mean_absolute_error": numbers["error"], "r2": r2}
    return {} if math.isnan(accuracy) else {"accuracy": accuracy}


class Trainer(Protocol):
    """Computes the network."""

    prunes: bool  # whether it trains only the active weights
    knows_classes: bool  # whether it can let samples of rare classes count more

    @property
    def samples(self) -> int | None:
        """The number of samples, if it is known before the first round."""

    def fork(self) -> "Trainer":
        """A trainer for one run. Forks share network and data, so only one may compute at a time."""

    def rehearse(self) -> str | None:
        """Tries what it has not tried yet, so that a mistake shows before others wait. Returns what went wrong."""

    def use_lots(self, path: Path, secret: bytes) -> None:
        """Lets the samples of private runs change only in lots, or says that it cannot."""

    def private_samples(self) -> int | None:
        """The number of samples that a private run would use, if it is known."""

    def private_faults(self) -> Iterable[str]:
        """Why the sum of updates could show single samples of this data."""

    def record_fault(self) -> str | None:
        """Why it cannot limit what each record adds, as runs with differential privacy need it."""

    def prepare(self, definition: Record) -> str | None:
        """Turns raw tables into the inputs of a run. Returns what does not fit."""

    def arrange(self, tensors: list[Record]) -> str | None:
        """Takes the order of a run's definition. Returns what does not fit."""

    def train(self, work: Work) -> Trained: ...

    def test(self, parameters: Floats) -> Tested | None: ...

    def finish(self, parameters: Floats) -> Arrays | None:
        """Takes the trained model. Returns its arrays if the caller has no other way to them."""
