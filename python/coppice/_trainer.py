"""What the rest of the package needs from whoever computes a network."""

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

import numpy as np
import numpy.typing as npt

from coppice.refused import Refused

Record = dict[str, Any]
Floats = npt.NDArray[np.float32]
Flags = npt.NDArray[np.bool_]
Arrays = list[npt.NDArray[Any]]

NO_VALUES: Floats = np.zeros(0, np.float32)
MIN_SAMPLES = 50
NEEDS_SAMPLES = f"a private run needs {MIN_SAMPLES}, or the sum could show them"
UNGUARDED = f"So take care yourself: change at least {MIN_SAMPLES} samples at once, or sums could show them."
NEEDS_CLASSES = (
    "rare classes count more in it, which needs a loss= and one class per sample; define it with"
    " training.class-weights=false")
# The words by which the name of a score tells whether lower is better, or whether 1 is perfect.
LOSS_WORDS = {"loss", "error", "mae", "mse", "nll", "rmse"}
QUALITY_WORDS = {"acc", "accuracy", "auc", "auroc", "dice", "f1", "iou", "miou", "r2"}
GUESSING_SCORES = {"auc": 0.525, "auroc": 0.525, "r2": 0}  # up to these, as in Skill.java
OTHER_CURVES = {"pr", "prc", "precision", "partial"}  # guessing has another area under them
SUFFIXES = {"WEIGHT": "weight", "BIAS": "bias", "RUNNING_MEAN": "running_mean", "RUNNING_VARIANCE": "running_var"}


class ChangedError(Exception):
    """A sample no longer has the hash that was reported."""


def has_epsilon(definition: Record) -> bool:
    return bool(definition["privacy"] and definition["privacy"]["epsilon"])


@dataclass(frozen=True)
class Work:
    """What a round asks of a trainer."""

    round: int
    batches: list[list[int]]  # the samples of each step
    learning_rate: float
    parameters: Floats  # pruned ones are zero
    mask: Flags
    needs_gradients: bool  # also those of pruned weights
    class_weights: list[float] | None = None  # how much a sample of each class counts
    sensitivity: float | None = None  # for DP-SGD: the longest vector that a record may add, in whole numbers


@dataclass(frozen=True)
class Trained:
    """What a trainer has found."""

    delta: Floats  # the change of all parameters; with differential privacy, in whole numbers
    gradients: Floats  # summed over the steps, also those of pruned parameters; empty unless they are needed
    loss: float | None
    seen_loss: float | None = None  # the mean of what a loop has called backward() on


class Judged(NamedTuple):
    """How good the answers to a test set are."""

    accuracy: float = math.nan  # unknown if answers are neither classes nor numbers; 0 for numbers
    answers: Record | None = None  # the fields of the log's ClassAnswers or NumberAnswers


@dataclass(frozen=True)
class Tested:
    samples: int  # 0 if the scores must not be published
    loss: float
    judged: Judged = Judged()
    named: dict[str, float] | None = None  # the scores of a script's own test function
    loss_of_mean: float = math.nan  # of always answering the targets' mean, if these are numbers

    @staticmethod
    def of(returned: Any) -> "Tested":
        """Takes the result of a test function. The log needs at least a loss and the number of samples."""
        try:
            named = {str(name): float(value) for name, value in returned.items()}
        except (AttributeError, RuntimeError, TypeError, ValueError):
            raise Refused('Your test function must return named numbers, such as {"dice": 0.8}.') from None
        samples = int(named.pop("samples", 0)) if "loss" in named else 0
        return Tested(samples, named.get("loss", math.nan), Judged(named.get("accuracy", math.nan)), named)

    def scores(self) -> dict[str, float]:
        return self.named or {**figures(*self.judged), "loss": self.loss}

    def comparable(self) -> dict[str, float]:
        """The first quality and the first loss among the scores, as far as their names tell."""
        found: dict[str, float] = {}
        for name, value in self.scores().items():
            words = words_of(name)
            if words & LOSS_WORDS:
                found.setdefault("loss", math.inf if math.isnan(value) else value)
            elif words & QUALITY_WORDS:
                found.setdefault("quality", value)
        return found

    def evidence(self) -> Record | None:
        """What shows whether the model beats guessing, for ScriptTrainer.java; None if these scores do not."""
        if answers := self.judged.answers:
            # With a loss such as Poisson's, outputs are not in the targets' unit, so R² says nothing.
            if "squaredError" in answers and self.loss < self.loss_of_mean and not self.scores()["r2"] > 0:
                return {"beatsGuessing": True}
            return {"answers": answers, "samples": int(self.samples)}
        for name, value in self.scores().items():
            for word in words_of(name) & GUESSING_SCORES.keys():
                if not math.isnan(value) and not words_of(name) & OTHER_CURVES:
                    return {"beatsGuessing": (value / 100 if value > 1 else value) > GUESSING_SCORES[word]}
        return None

    def __str__(self) -> str:
        return ", ".join(f"{name.replace('_', ' ')} {value:.4f}" for name, value in self.scores().items())


def words_of(name: str) -> set[str]:
    return set(re.split("[^a-z0-9]+", name.lower()))


def figures(accuracy: float, answers: Record | None) -> dict[str, float]:
    """What people judge a model by."""
    if answers and "squaredError" in answers:
        numbers = {name: float(value) for name, value in answers.items()}  # NaN may come as text
        variance = numbers["squaredOffset"] - numbers["offset"]**2
        r2 = 1 - numbers["squaredError"] / variance if variance else math.nan
        return {"mean_absolute_error": numbers["error"], "r2": r2}
    return {} if math.isnan(accuracy) else {"accuracy": accuracy}


class Trainer(Protocol):
    """Computes the network."""

    @property
    def samples(self) -> int | None:
        """The number of samples, if it is known yet."""

    @property
    def buffers(self) -> Sequence[str]:
        """The buffers that travel, and could hold samples."""

    @property
    def tests_locally(self) -> bool:
        """Whether the script wants to see test scores, even if the run does not ask for them."""

    def fork(self) -> "Trainer":
        """A trainer for one run. Forks share network and data, so only one may compute at a time."""

    def rehearse(self) -> str | None:
        """Tries what it has not tried yet, so that a mistake shows before others wait. Returns what went wrong."""

    def hashes(self, key: bytes) -> bytes | None:
        """Eight bytes for each sample; None if samples cannot be recognised."""

    def hide_rare_values(self, cohort: Sequence[int]) -> Sequence[int]:
        """Prepares these samples for a private run without epsilon. Returns those that it does not leave out."""

    def scaling_fault(self) -> str | None:
        """Why the sum of updates could show single samples of this data."""

    def unsupported(self, definition: Record) -> str | None:
        """What a run asks for that this trainer cannot compute. It must not depend on the values of samples."""

    def prepare(self, definition: Record) -> str | None:
        """Turns raw tables into the inputs of a run. Returns what does not fit."""

    def arrange(self, tensors: list[Record]) -> str | None:
        """Takes the order of a run's definition. Returns what does not fit."""

    def frozen_fault(self, model: Record) -> str | None:
        """Names a tensor that does not travel, and differs from the network in a run's definition."""

    def train(self, work: Work) -> Trained: ...

    def test(self, parameters: Floats) -> Tested | None: ...

    def test_own(self, parameters: Floats) -> Tested | None:
        """Tests on the training data, to find swapped labels."""

    def finish(self, parameters: Floats) -> Arrays | None:
        """Takes the trained model. Returns its arrays if the caller has no other way to them."""
