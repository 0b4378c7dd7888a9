"""What all ways of training a PyTorch network share: its weights, its data, and the checks after a round."""

import contextlib
import copy
import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence, Sized
from typing import Any, TypeVar

import numpy as np
import torch
from torch.utils.data import DataLoader, Dataset, IterableDataset, TensorDataset

from coppice._privacy.anonymity import Anonymity
from coppice._privacy.samples import HashedSamples
from coppice._torch.network import (
    Network,
    Tensors,
    assign,
    check_in_memory,
    differing,
    frozen_fault,
    is_cache,
    keeping_modes,
)
from coppice._trainer import NEEDS_CLASSES, Floats, Record, Tested, Trained, Work
from coppice.refused import Refused
from coppice.table import Table, encode

Test = Callable[[torch.nn.Module], Mapping[str, Any]]
Self = TypeVar("Self", bound="TorchTrainer")


def check_samples(data: Any) -> None:
    """Refuses what does not give single samples."""
    if isinstance(data, DataLoader):
        raise Refused(
            "Give the data set instead of its DataLoader. To keep its sampler and collate_fn, pass your training loop"
            " as train=, and build the loader there; loss= makes plain batches of its own.")
    if isinstance(data, Mapping) and data and 0 not in data:
        raise Refused(
            f"The data are a {type(data).__name__} with the keys {', '.join(map(str, list(data)[:3]))}. Give one data"
            ' set with samples by index, such as data["train"].')
    if isinstance(data, IterableDataset) or not isinstance(data, Sized) or hasattr(data, "iloc"):
        raise Refused("The data must be a data set with a length and samples by index, such as a TensorDataset.")
    if not len(data):
        raise Refused("The data set is empty.")


def has_nan(sample: Any) -> bool:
    """Whether a sample holds NaN or an infinite value."""
    if isinstance(sample, (Mapping, list, tuple)):
        return any(map(has_nan, sample.values() if isinstance(sample, Mapping) else sample))
    if isinstance(sample, torch.Tensor):
        return not sample.to_dense().isfinite().all()
    return np.asarray(sample).dtype.kind == "f" and not np.isfinite(sample).all()


def is_function(test: Any) -> bool:
    return callable(test) and not isinstance(test, Sized)


@contextlib.contextmanager
def without_autocast_cache() -> Iterator[None]:
    """If the script calls us within torch.autocast, all steps would compute with the weights of the first one."""
    was_enabled = torch.is_autocast_cache_enabled()
    torch.set_autocast_cache_enabled(False)
    try:
        yield
    finally:
        torch.set_autocast_cache_enabled(was_enabled)


class TorchTrainer:
    """Loads a run's weights into a network, and tests them with the script's function. Subclasses also train."""

    def __init__(
            self, model: torch.nn.Module, data: Dataset[Any] | Table | None, device: str | torch.device | None,
            test: Any) -> None:
        check_in_memory(model)
        if device is not None:  # otherwise the script may have spread the model over several devices
            try:
                model.to(device)
            except (AssertionError, RuntimeError, ValueError) as e:
                raise Refused(f'device="{device}" cannot be used: {e}') from None
        self.network = Network(model)
        self.device = next(model.parameters()).device  # for the batches
        self.frozen = self.network.digests()
        self.warned: set[str] = set()
        if extra := [name for name in model.state_dict() if name.endswith("_extra_state")]:
            self.warn(f"{extra[0]} is neither sent nor compared, so each partner keeps its own.")
        if loose := self.network.loose_tensors():
            self.warn(f"{loose[0]} is a plain attribute, so it is neither sent nor compared. If all partners need the"
                      " same values, use register_buffer.")
        self.check_precision("Convert it with model.float(), and use torch.autocast for mixed precision.")
        if isinstance(data, Table) and data.targets is None:
            raise Refused("A Table needs targets.")
        if data is not None:
            check_samples(data)
        self.data: Any = data
        self.table = data if isinstance(data, Table) else None
        self.rounded: Dataset[Any] | None = None  # the table, for a private run without epsilon
        self.hashed = HashedSamples(data)
        self.definition: Record = {}
        self.local = self.local_buffers()
        self.test_function: Test | None = test
        if test is not None:
            if not is_function(test):
                raise Refused(
                    "Without loss=, test= must be a function that takes the model, and returns named numbers.")
            try:
                inspect.signature(test).bind(model)
            except TypeError as e:
                raise Refused(f"test= must be a function of the model alone: {e}.") from None

    def check_precision(self, advice: str) -> None:
        for name, value in self.network.parameters().items():
            if value.itemsize < 4:
                raise Refused(f"{name} is {value.dtype}, in which small changes get lost. {advice}", "SCRIPT")

    def warn(self, sentence: str) -> None:
        if sentence not in self.warned:
            self.warned.add(sentence)
            print(f"Warning: {sentence}", flush=True)

    @property
    def buffers(self) -> list[str]:
        return self.network.unknown_buffers()

    @property
    def samples(self) -> int:
        return len(self.data)

    def fork(self: Self) -> Self:
        forked = copy.copy(self)
        forked.network = copy.copy(self.network)  # each run has its own order
        return forked

    def local_buffers(self) -> Tensors:
        """A copy of the buffers that do not travel. Each run has its own, and with noise, each sample."""
        return {name: value.clone() for name, value in self.network.local_buffers().items()}

    def load(self, parameters: Floats) -> None:
        self.network.load(parameters)
        for name, value in self.network.local_buffers().items():
            assign(value, self.local.get(name, value))

    def rehearse(self) -> None:
        """The constructor has tried everything that needs no run."""

    def prepare(self, definition: Record) -> str | None:
        self.definition = definition
        try:
            self.encode_tables()
        except ValueError as e:
            return str(e)
        return None

    def encode_tables(self) -> None:
        """Raises ValueError if a table does not fit the run's columns."""
        if self.table is not None:
            self.data = self.pairs(self.table)

    def pairs(self, table: Table, among: Sequence[int] | None = None) -> Dataset[Any]:
        inputs, targets = torch.from_numpy(encode(table, self.definition, among)), torch.tensor(table.targets)
        return TensorDataset(inputs, targets.float() if targets.is_floating_point() else targets.long())

    def round_table(self, table: Table, usable: Sequence[int], has_classes: bool) -> Anonymity:
        """Only rows that train count for a group of five."""
        print("Numbers are rounded to values that five rows share, and rarer words are merged.", flush=True)
        kept = usable
        while True:
            self.rounded = self.pairs(table, kept)
            anonymity = Anonymity(self.rounded, kept, has_classes)
            if len(anonymity.kept) == len(kept):
                return anonymity
            kept = anonymity.kept

    def hashes(self, key: bytes) -> bytes | None:
        return self.hashed.hashes(key)

    def hide_rare_values(self, cohort: Sequence[int]) -> Sequence[int]:
        """Only a table's values are known without the script's code."""
        return self.round_table(self.table, cohort, has_classes=False).kept if self.table else cohort

    def scaling_fault(self) -> str | None:
        return None  # the script may scale its batches itself

    def unsupported(self, definition: Record) -> str | None:
        return NEEDS_CLASSES if definition["training"]["classWeights"] else None

    def arrange(self, tensors: list[Record]) -> str | None:
        return self.network.arrange(tensors)

    def frozen_fault(self, model: Record) -> str | None:
        return frozen_fault(self.frozen, model)

    def train(self, work: Work) -> Trained:
        with without_autocast_cache():
            trained = self.train_on(work)
        self.network.model.zero_grad()  # frees a model's worth of memory between rounds
        self.hashed.has_changed = False
        self.local = self.local_buffers()
        self.check_frozen()
        if not np.isfinite(trained.delta).all():
            broken = next((i for i in range(self.samples) if has_nan(self.data[i])), None)
            if broken is not None:
                raise Refused(
                    f"The training diverged, and sample {broken} (counted from 0) has a missing or infinite value."
                    " Remove or fill such values.")
        return trained

    def check_frozen(self) -> None:
        """If training changes what does not travel, each partner ends with another model."""
        for name in differing(self.frozen, self.network.digests()):
            if name not in self.frozen:
                raise Refused(
                    f"Your training has added {name}. Build the whole model before you pass it to Coppice. For TRL's"
                    " reference adapter, give the trainer a copy of the initial model as ref_model=.", "SCRIPT")
            if not is_cache(name):
                advice = (
                    "Merging adapters changes the base for good, so merge a copy of the model."
                    if ".base_layer." in name else
                    "Make it a trainable parameter or a finite float buffer from the start, also for coppice.save.")
                raise Refused(
                    f"Your training has changed {name}, which is not sent, so the partners' models would differ."
                    f" {advice}", "SCRIPT")
            self.warn(f"Your training changes the non-persistent buffer {name}, so each partner has its own values.")

    def train_on(self, work: Work) -> Trained:
        raise NotImplementedError

    @property
    def tests_locally(self) -> bool:
        return self.test_function is not None

    def test(self, parameters: Floats) -> Tested | None:
        if not self.test_function:
            return None
        self.load(parameters)
        with keeping_modes(self.network.model), torch.no_grad():
            self.network.model.eval()
            return Tested.of(self.test_function(self.network.model))

    def test_own(self, parameters: Floats) -> Tested | None:
        return None  # only the script knows what the outputs mean

    def finish(self, parameters: Floats) -> None:
        self.load(parameters)
