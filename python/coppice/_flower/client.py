"""Runs clients that were written for Flower's NumPyClient. Flower itself is not needed."""

import copy
import inspect
import math
import traceback
import weakref
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Any, Protocol

import numpy as np

from coppice._trainer import (
    MIN_SAMPLES,
    NEEDS_CLASSES,
    NEEDS_SAMPLES,
    NO_VALUES,
    UNGUARDED,
    Arrays,
    Floats,
    Judged,
    Record,
    Tested,
    Trained,
    Work,
    has_epsilon,
)
from coppice.refused import Refused

Config = dict[str, Any]

WRAP = "wrap it in a ClientApp or NumPyClient of Flower, and give that as client="


class NumPyClient(Protocol):
    """What a client must have."""

    def fit(self, parameters: Arrays, config: Config) -> tuple[Arrays, int, Config]: ...


class ReplyError(ValueError):
    """A client's answer cannot become an update."""


def vector(arrays: Arrays) -> Floats:
    return np.concatenate([np.asarray(array, np.float32).ravel() for array in arrays])


def trial_weights(shape: list[int]) -> Floats:
    """Any network can compute with these. Vectors are positive, because some are variances."""
    return np.random.default_rng(0).uniform(-0.05 if len(shape) > 1 else 0, 0.05, shape).astype(np.float32)


class ClientTrainer(ABC):
    """Trains as a client does. The settings of the run are in its config."""

    buffers = ()
    tests_locally = False

    def __init__(self, example: Arrays) -> None:
        self.example = example  # none if the client does not say what it has
        self.samples: int | None = None  # that it has used in the rehearsal
        self.is_private = False

    @abstractmethod
    def fit(self, arrays: Arrays, config: Config) -> tuple[Arrays, int, Config]: ...

    def rehearse(self) -> str | None:
        if self.example and self.samples is None:
            print("Trying your client for one round. Nothing is sent.", flush=True)
            parameters = vector(self.example)
            try:
                work = Work(0, [[0] * MIN_SAMPLES], 0.01, parameters, np.ones(len(parameters), bool), False)
                _, self.samples = self.fitted(work)
            except Refused:
                raise
            except Exception as e:
                at = traceback.extract_tb(e.__traceback__)[-1]
                where = "" if isinstance(e, ReplyError) else f" ({type(e).__name__} at {at.filename}:{at.lineno})"
                return f"your client fails in a trial round: {' '.join(str(e).split()).rstrip('.')}{where}"
        return None

    def hashes(self, key: bytes) -> bytes | None:
        return None  # only the client knows its data

    def hide_rare_values(self, cohort: Sequence[int]) -> Sequence[int]:
        print(f"Only your client sees its data. {UNGUARDED}", flush=True)
        self.is_private = True
        return cohort

    def scaling_fault(self) -> str | None:
        return None

    def test_own(self, parameters: Floats) -> Tested | None:
        return None

    def unsupported(self, definition: Record) -> str | None:
        if definition["pruning"]["policy"] != "none":
            return "it prunes the network, which your client cannot; define it with pruning.policy=none, or use train="
        if definition["training"]["classWeights"]:
            return NEEDS_CLASSES
        if definition["training"]["weights"] == "SAMPLES":
            return "updates count by the number of samples in it; define it without training.weights"
        if has_epsilon(definition):
            return "it has privacy.epsilon, and a client cannot limit single records; give model=, data= and loss="
        return None

    def prepare(self, definition: Record) -> str | None:
        return None  # a client prepares its data itself

    def arrange(self, tensors: list[Record]) -> str | None:
        """Clients have no names for their arrays, so only shapes can be compared."""
        theirs = [tensor["shape"] for tensor in tensors]
        self.example = self.example or [trial_weights(shape) for shape in theirs]
        yours = [list(array.shape) or [1] for array in self.example]
        return None if theirs == yours else f"its network has arrays of {theirs}, but your client has {yours}"

    def frozen_fault(self, model: Record) -> str | None:
        return None  # only the client knows what it keeps

    def arrays(self, vector: Floats) -> Arrays:
        """The parts of a vector. Counters, such as those of batch normalisation, become whole numbers again."""
        ends = np.cumsum([array.size for array in self.example])
        found = []
        for example, part in zip(self.example, np.split(vector, ends[:-1]), strict=True):
            values = part if np.issubdtype(example.dtype, np.floating) else np.rint(part)
            found.append(values.astype(example.dtype).reshape(example.shape))
        return found

    def train(self, work: Work) -> Trained:
        try:
            trained, samples = self.fitted(work)
        except ReplyError as e:
            raise Refused(f"Your client fails: {e}.", "SCRIPT") from None
        if self.is_private and samples < MIN_SAMPLES:
            raise Refused(f"Your client has used only {samples} samples; {NEEDS_SAMPLES}.", "SAMPLES")
        return trained

    def fitted(self, work: Work) -> tuple[Trained, int]:
        config = {
            "server_round": work.round + 1, "local_steps": len(work.batches), "batch_size": len(work.batches[0]),
            "learning_rate": work.learning_rate, "lr": work.learning_rate}
        arrays, samples, metrics = self.fit(self.arrays(work.parameters), config)
        shapes, expected = ([np.shape(array) or (1,) for array in found] for found in (arrays, self.example))
        if shapes != expected:
            raise ReplyError(f"it must return arrays of {expected}, but returned {shapes}")
        delta, loss = vector(arrays) - work.parameters, metrics.get("train_loss")
        for array, end in zip(arrays, np.cumsum([np.size(array) for array in arrays]), strict=True):
            if self.is_private and np.size(array) == 1 and np.asarray(array).dtype.kind == "i":
                delta[end - 1] = 0  # the sum of batch counters would reveal the sizes of the data sets
        return Trained(delta, NO_VALUES, None if loss is None else float(loss)), int(samples)

    def finish(self, parameters: Floats) -> Arrays:
        return self.arrays(parameters)


class FlowerTrainer(ClientTrainer):
    """Calls a NumPyClient."""

    def __init__(self, client: NumPyClient) -> None:
        self.client: Any = getattr(client, "numpy_client", client)  # to_client() and client_fn() wrap it
        self.training: weakref.WeakSet[FlowerTrainer] = weakref.WeakSet()  # the forks that share the client
        try:
            first = next(iter(inspect.signature(self.client.fit).bind([], {}).arguments))
        except (AttributeError, TypeError, ValueError):
            first = None
        if first in (None, "X", "x"):  # the models of scikit-learn and Keras have fit(X, y)
            raise Refused(
                f"A client must have fit(parameters, config), which this {type(client).__name__} has not: {WRAP}.")
        try:
            arrays = self.client.get_parameters({}) if hasattr(self.client, "get_parameters") else []
            super().__init__([np.array(array) for array in arrays])
            vector([np.zeros(0), *self.example])
        except Exception as e:
            raise Refused(f"Your client's get_parameters(config) must return arrays of numbers: {e}.") from None

    def fork(self) -> "FlowerTrainer":
        return copy.copy(self)

    def train(self, work: Work) -> Trained:
        # A copy of the client would be worse: its optimiser might no longer belong to the network that it trains.
        if self.training and self not in self.training:
            print(
                "Several runs share your client, and what it keeps between rounds, such as an optimiser. To keep them"
                " apart, give client=ClientApp(client_fn).", flush=True)
        self.training.add(self)
        return super().train(work)

    def fit(self, arrays: Arrays, config: Config) -> tuple[Arrays, int, Config]:
        reply = self.client.fit(arrays, config)
        if not isinstance(reply, (tuple, list)) or len(reply) != 3:
            raise ReplyError("fit() must return its arrays, the number of samples, and a dict")
        return reply[0], reply[1], reply[2]

    def test(self, parameters: Floats) -> Tested | None:
        evaluate = getattr(self.client, "evaluate", None)
        if evaluate is None:
            return None
        loss, samples, metrics = evaluate(self.arrays(parameters), {})
        if not samples:  # Flower's own evaluate() does nothing
            return None
        return Tested(samples, float(loss), Judged(float(metrics.get("accuracy", math.nan))))
