"""Trains any PyTorch network on any data set. The run says how: all agents train by the same rules."""

import copy
import secrets
from collections.abc import Callable, Iterable, Mapping, Sequence, Sized
from typing import Any

import numpy as np
import numpy.typing as npt
import torch
from torch.utils.data import DataLoader, Dataset, IterableDataset, TensorDataset, default_collate

from coppice.anonymity import Anonymity
from coppice.answers import answers, judged, middle
from coppice.compact import without_cut_units
from coppice.randomness import Randomness
from coppice.refused import Refused
from coppice.samples import HashedSamples, content
from coppice.table import Table, encode
from coppice.trainer import NEEDS_CLASSES, SUFFIXES, Arrays, Flags, Floats, Record, Tested, Trained, Work, has_epsilon

Loss = Callable[[Any, Any], torch.Tensor]
Step = Callable[[torch.nn.Module, Any], torch.Tensor]
Tensors = dict[str, torch.Tensor]
Places = npt.NDArray[np.int64]

# The same limits as those of Coppice's own agents.
MAX_COMMON = 0.6  # share of the inputs' squares that all samples have in common
LARGEST_VALUE = 5  # root of the inputs' mean square
MARGIN = 1 - 1e-6  # more than all rounding errors of a record's length


class Network:
    """A network's trainable parameters and running statistics as one vector."""

    def __init__(self, model: torch.nn.Module) -> None:
        self.model = model
        self.tensors: Tensors = {}  # in the order of the vector, by their names in state_dict
        known = set()
        for name, value in model.state_dict(keep_vars=True).items():
            if value.is_complex() and value.requires_grad:
                raise Refused(f"{name} has complex numbers, which cannot travel: use torch.view_as_real.")
            is_parameter = isinstance(value, torch.nn.Parameter)
            travels = value.requires_grad if is_parameter else bool(value.is_meta or value.isfinite().all())
            if value.is_floating_point() and travels and id(value) not in known:
                self.tensors[name.replace("_orig_mod.", "")] = value  # torch.compile adds this to names
            known.add(id(value))  # a tensor may have several names
        if not any(value.requires_grad for value in self.tensors.values()):
            raise Refused("The model has no parameters to train.")
        self._place()

    def _place(self) -> None:
        self.slices = {}
        end = 0
        for name, value in self.tensors.items():
            self.slices[name] = slice(end, end + value.numel())
            end += value.numel()

    def _name(self, tensor: Record) -> str:
        """The name in state_dict. A parameter that is not in a simple layer, as of a GRU, is its own layer."""
        layer = str(tensor["layer"])
        return layer if layer in self.tensors else f"{layer}.{SUFFIXES[tensor['role']]}"

    def shapes(self) -> dict[str, list[int]]:
        """The shapes in a run's definition. Buffers are flat there, because only weights with rows get pruned."""
        return {
            name: list(value.shape) if isinstance(value, torch.nn.Parameter) and value.dim() else [value.numel()]
            for name, value in self.tensors.items()}

    def arrange(self, definition: list[Record]) -> str | None:
        """Takes the order of a run's definition. Returns what does not fit."""
        shapes = {self._name(tensor): tensor["shape"] for tensor in definition}
        own = self.shapes()
        for name in [*shapes, *own]:
            theirs, yours = shapes.get(name, "missing"), own.get(name, "missing")
            if theirs != yours:
                return f"{name} is {theirs} in its network, but {yours} in yours"
        self.tensors = {name: self.tensors[name] for name in shapes}
        self._place()
        return None

    def __len__(self) -> int:
        return sum(value.numel() for value in self.tensors.values())

    def vector(self) -> Floats:
        return joined(self.tensors)

    def arrays(self) -> Arrays:
        return [value.detach().float().cpu().numpy() for value in self.tensors.values()]

    def split(self, vector: torch.Tensor) -> Tensors:
        """The parts of a vector, in the shapes of the tensors."""
        return {name: vector[part].view(self.tensors[name].shape) for name, part in self.slices.items()}

    def load(self, vector: Floats) -> None:
        with torch.no_grad():
            for name, part in self.split(torch.from_numpy(vector.copy())).items():
                self.tensors[name].copy_(part)


def joined(tensors: Tensors) -> Floats:
    """The vector of these tensors."""
    values = [value.detach().reshape(-1).float() for value in tensors.values()]
    return np.asarray(torch.cat(values).cpu().numpy())


def moved(batch: Any, device: torch.device) -> Any:
    """A batch with all its tensors on a device."""
    if hasattr(batch, "to"):  # also the batches of some libraries
        return batch.to(device)
    if isinstance(batch, Mapping):
        return {name: moved(value, device) for name, value in batch.items()}
    if isinstance(batch, (list, tuple)):
        return getattr(batch, "_make", list)(moved(value, device) for value in batch)
    return batch


def check_samples(data: Any) -> None:
    """Refuses what does not give single samples."""
    if isinstance(data, DataLoader):
        raise Refused("Give the data set instead of its DataLoader, such as loader.dataset. The run makes the batches.")
    if isinstance(data, IterableDataset) or not isinstance(data, Sized):
        raise Refused("The data must be a data set with a length and samples by index, such as a TensorDataset.")
    if not len(data):
        raise Refused("The data set is empty.")


class TorchTrainer:
    """Trains with plain SGD on batches of the run's size."""

    def __init__(
            self, model: torch.nn.Module, data: Dataset[Any] | Table, loss: Loss | None,
            device: str | torch.device | None, test: Dataset[Any] | Table | None, step: Step | None = None,
    ) -> None:
        """A step gives the loss of a batch. Without it, a batch has inputs and targets for the loss."""
        try:
            self.device = torch.device(device or next((value.device for value in model.parameters()), "cpu"))
            model.to(self.device)
            if isinstance(loss, torch.nn.Module):
                loss.to(self.device)  # it may have weights of classes
        except (AssertionError, RuntimeError) as e:
            raise Refused(f'device="{device}" cannot be used: {e}') from None
        self.network = Network(model)
        for name, value in self.network.tensors.items():
            if value.requires_grad and value.itemsize < 4:
                raise Refused(
                    f"{name} is {value.dtype}, in which small changes get lost. Train in float32: model.float()")
        self.small: tuple[Flags, Network, Places] | None = None  # the network that is trained under a mask
        if any(isinstance(one, Table) and (step or one.targets is None) for one in (data, test)):
            raise Refused("A Table needs targets, and loss= instead of step=.")
        self.table = data if isinstance(data, Table) else None
        self.definition: Record = {}
        self.rounded: Dataset[Any] | None = None  # the table, for a private run without epsilon
        self.data: Any = data
        self.loss = loss
        self.step = step
        self.held_out: Any = test
        check_samples(self.data)
        if test is not None:
            check_samples(self.held_out)
        self.hashed = HashedSamples(data)
        self.hides_rare_values = False
        self.anonymity: Anonymity | None = None
        self.knows_classes = self.has_many_outputs = False
        if self.table is None:
            self.try_out()
        self.local = self.local_buffers()

    @property
    def samples(self) -> int:
        return len(self.data)

    def fork(self) -> "TorchTrainer":
        forked = copy.copy(self)
        forked.network = copy.copy(self.network)  # each run has its own order
        return forked

    def local_buffers(self) -> Tensors:
        """A copy of the buffers that do not travel, such as counters. Each run has its own."""
        travelling = {id(value) for value in self.network.tensors.values()}
        saved = self.network.model.state_dict()
        return {
            name: value.clone() for name, value in self.network.model.named_buffers()
            if name in saved and id(value) not in travelling}

    def load(self, parameters: Floats) -> None:
        self.network.load(parameters)
        for name, value in self.local.items():
            self.network.model.get_buffer(name).data = value.clone()

    def rehearse(self) -> None:
        """The constructor has tried everything that needs no run."""

    def prepare(self, definition: Record) -> str | None:
        self.definition = definition
        try:
            if isinstance(self.held_out, Table):
                self.held_out = self.pairs(self.held_out)
            if self.table is not None:
                self.data, self.anonymity = self.pairs(self.table), None
                self.try_out()
        except ValueError as e:
            return str(e)
        return None

    def pairs(self, table: Table, among: Sequence[int] | None = None) -> Dataset[Any]:
        inputs, targets = torch.from_numpy(encode(table, self.definition, among)), torch.tensor(table.targets)
        return TensorDataset(inputs, targets.float() if targets.is_floating_point() else targets.long())

    def round_table(self, table: Table, usable: Sequence[int]) -> Anonymity:
        """Only rows that train count for a group of five."""
        print("Numbers are rounded to values that five rows share, and rarer words are merged.", flush=True)
        kept = usable
        while True:
            self.rounded = self.pairs(table, kept)
            anonymity = Anonymity(self.rounded, kept, self.has_many_outputs)
            if len(anonymity.kept) == len(kept):
                return anonymity
            kept = anonymity.kept

    def hashes(self, key: bytes) -> bytes | None:
        return self.hashed.hashes(key)

    def hide_rare_values(self, cohort: Sequence[int]) -> Sequence[int]:
        self.hides_rare_values = True
        if self.step:  # only the script understands its batches
            return cohort
        self.anonymity = (
            self.round_table(self.table, cohort) if self.table else Anonymity(self.data, cohort, self.has_many_outputs))
        return self.anonymity.kept

    @torch.enable_grad()  # whatever the script has set, as for the steps
    def try_out(self) -> None:
        """Computes some samples, so that a mistake shows before others wait for this partner."""
        try:
            batch = self.batch(range(min(2, self.samples)), self.data)
        except (RuntimeError, TypeError) as e:
            raise ValueError(f"The first samples do not fit into one batch: {e}") from e
        if self.table:
            batch[0].zero_()  # a refusal is public, and a crafted scaling could make it depend on a cell
        described = "a batch"
        if not self.step:
            if not isinstance(batch, (list, tuple)) or len(batch) != 2:
                raise Refused("The data must give pairs of input and target. For others, use step= instead of loss=.")
            shapes = " and ".join(
                f"{name} of {list(part.shape)}" for name, part in zip(("inputs", "targets"), batch, strict=True)
                if isinstance(part, torch.Tensor))
            described += f" with {shapes}"
            self.knows_classes = isinstance(batch[1], torch.Tensor) and batch[1].numel() == len(batch[1])
        self.network.model.train(self.step is not None)  # some models compute their loss only then
        self.network.model.zero_grad()
        statistics = [(buffer, buffer.clone()) for buffer in self.network.model.buffers()]
        try:
            loss = self.loss_of(self.network.model, batch)
            if self.knows_classes:
                outputs = self.network.model(batch[0])
                self.has_many_outputs = not isinstance(outputs, torch.Tensor) or outputs.numel() > len(batch[1])
        except Exception as e:
            raise ValueError(f"The model cannot compute {described}: {e}") from e
        for buffer, before in statistics:
            buffer.copy_(before)
        if any(value.grad is not None for value in self.network.tensors.values()):
            raise Refused("Your step must only compute the loss: leave out backward() and the optimiser.")
        if not isinstance(loss, torch.Tensor) or loss.numel() != 1:
            found = f"has shape {list(loss.shape)}" if isinstance(loss, torch.Tensor) else f"is a {type(loss).__name__}"
            raise Refused(f"The loss must be a tensor with one number, the mean over a batch, but it {found}.")
        if not loss.requires_grad:
            raise Refused("The loss has no gradient. Do not use detach(), item() or torch.no_grad() on the way to it.")

    def batch(self, samples: Iterable[int], data: Dataset[Any]) -> Any:
        return moved(default_collate([data[sample] for sample in samples]), self.device)

    def loss_of(
            self, model: torch.nn.Module, batch: Any, class_weights: torch.Tensor | None = None) -> torch.Tensor:
        """The loss, the gradient of which has the weights of the samples' classes."""
        if self.step:
            return self.step(model, batch)
        assert self.loss
        inputs, targets = batch
        outputs = model(inputs)
        if class_weights is not None:
            # A class that the run does not list counts once. A failure would tell the operator that it occurs.
            listed = targets.flatten().long().clamp(-1, len(class_weights))
            weights = torch.cat([class_weights, class_weights.new_ones(1)])[listed]
            outputs.register_hook(lambda gradient: gradient * weights.view(-1, *[1] * (gradient.dim() - 1)))
        return self.loss(outputs, targets)

    def scaling_fault(self) -> str | None:
        """If samples hardly differ, or have huge values, each neuron of a linear layer answers to few of them."""
        if next(value for value in self.network.tensors.values() if value.requires_grad).dim() != 2:
            return None
        batch = self.batch(range(0, self.samples, 1 + self.samples // 1000), self.rounded or self.data)
        inputs = batch[0] if isinstance(batch, (list, tuple)) else None
        if isinstance(inputs, torch.Tensor) and inputs.is_floating_point():
            values = inputs.flatten(1).double()
            columns = (~((values == 0) | (values == 1)).all(0)).nonzero().flatten()  # words are inputs of 0 and 1
            values = values[:, columns]
            squares, common = float((values**2).sum()), float((values.mean(0)**2).sum()) * len(values)
            if common > MAX_COMMON * squares or squares > LARGEST_VALUE**2 * values.numel():
                worst = int(columns[(values**2).sum(0).argmax()])
                return ("your data do not have mean 0 and deviation 1. As the network begins with a linear layer, sums"
                        f" could show single samples. Scale the data, above all column {worst} (counted from 0)")
        return None

    def unsupported(self, definition: Record) -> str | None:
        if definition["training"]["classWeights"] and not self.knows_classes:
            return NEEDS_CLASSES
        for name, value in self.network.tensors.items():
            if has_epsilon(definition) and not value.requires_grad:
                return (f"it has privacy.epsilon, whose noise would spoil the buffer {name}; use group normalisation"
                        " instead of batch normalisation, and persistent=False for constants")
        return None

    def arrange(self, tensors: list[Record]) -> str | None:
        return self.network.arrange(tensors)

    def train_records(self, work: Work, sensitivity: float) -> Trained:
        """Sums the steps of all samples, each cut to length 1."""
        numbers, losses = np.zeros(len(self.network), np.int64), []
        active = self.network.split(torch.from_numpy(work.mask))
        randomness = Randomness(self.data, self.network.model, self.loss, self.step)
        reason = "they have no finite gradient"
        # In a secret order, in case the script has further state that one record passes to the next.
        for sample in secrets.SystemRandom().sample(range(self.samples), self.samples):
            self.load(work.parameters)  # a network may change itself while it computes
            try:
                randomness.seed(work.round, b"")  # reading a sample may augment it
                randomness.seed(work.round, content(self.data[sample]))
                gradients, loss = self.run_steps(
                    self.network, [self.batch([sample], self.data)], 0, active, work.class_weights)
            except Exception as e:  # a failure would show that this record is here
                reason = f"sample {sample} fails with {e!r}"
                continue
            gradient = np.where(work.mask, joined(gradients), 0).astype(np.float64)
            length = float(np.linalg.norm(gradient))
            if np.isfinite(length):
                numbers -= (gradient * (MARGIN * sensitivity / max(1, length))).astype(np.int64)  # towards 0
                losses.append(float(loss))
        if left_out := self.samples - len(losses):
            print(f"{left_out} of {self.samples} samples are left out: {reason}.", flush=True)
        return Trained(numbers.astype(np.float32), np.zeros(0, np.float32), float(np.mean(losses)) if losses else None)

    def train(self, work: Work) -> Trained:
        if work.sensitivity is not None:
            return self.train_records(work, work.sensitivity)
        trained = self.train_on((self.rounded or self.hashed) if self.hides_rare_values else self.data, work)
        self.hashed.has_changed = False
        return trained

    def train_on(self, data: Dataset[Any], work: Work) -> Trained:
        self.load(work.parameters)
        network, places = self.network, np.arange(len(self.network))
        if not work.needs_gradients and not self.step:
            network, places = self.without_cut_units(work)
        network.load(work.parameters[places])
        before = network.vector()
        batches = (self.batch(samples, data) for samples in work.batches)
        if self.anonymity:
            batches = (self.anonymity.clamp(batch) for batch in batches)
        active = network.split(torch.from_numpy(work.mask[places]))
        summed, loss = self.run_steps(network, batches, work.learning_rate, active, work.class_weights)
        delta, gradients = np.zeros((2, len(self.network)), np.float32)
        delta[places], gradients[places] = network.vector() - before, joined(summed)
        self.local = self.local_buffers()
        return Trained(delta, gradients, float(loss) / len(work.batches))

    def without_cut_units(self, work: Work) -> tuple[Network, Places]:
        """A network without the units that the mask cuts, and the places of its parameters in the whole vector."""
        if self.small is None or not np.array_equal(self.small[0], work.mask):
            inputs, _ = self.batch(range(min(2, self.samples)), self.data)
            found = without_cut_units(self.network.model, self.network.split(torch.from_numpy(work.mask)), inputs)
            if found is None:
                self.small = work.mask, self.network, np.arange(len(self.network))
            else:
                network = Network(found.model)
                places = [
                    self.network.slices[name].start + (
                        found.places[name].numpy() if name in found.places else np.arange(value.numel()))
                    for name, value in network.tensors.items()]
                self.small = work.mask, network, np.concatenate(places)
        return self.small[1:]

    @torch.enable_grad()
    def run_steps(
            self, network: Network, batches: Iterable[Any], rate: float, active: Tensors,
            class_weights: list[float] | None = None,
    ) -> tuple[Tensors, torch.Tensor]:
        """Trains the active weights. Returns the summed gradients of all weights, and the summed loss."""
        active = {name: value.to(self.device) for name, value in active.items()}
        gradients = {name: torch.zeros_like(value) for name, value in network.tensors.items()}
        total = torch.zeros((), device=self.device)
        weights = None if class_weights is None else torch.tensor(class_weights, device=self.device)
        network.model.train()
        for batch in batches:
            network.model.zero_grad()
            loss = self.loss_of(network.model, batch, weights)
            loss.backward()  # type: ignore[no-untyped-call]
            total += loss.detach()
            with torch.no_grad():
                for name, value in network.tensors.items():
                    if value.grad is not None:
                        gradients[name] += value.grad
                        value -= rate * value.grad * active[name]
        return gradients, total

    def test(self, parameters: Floats) -> Tested | None:
        return None if self.held_out is None else self.test_on(self.held_out, range(len(self.held_out)), parameters)

    def test_own(self, parameters: Floats) -> Tested:
        """Tests on at most 1,000 of the training samples."""
        return self.test_on(self.data, range(0, self.samples, 1 + self.samples // 1000), parameters)

    def test_on(self, data: Dataset[Any], chosen: range, parameters: Floats) -> Tested:
        self.load(parameters)
        self.network.model.eval()
        count, total = len(chosen), 0.0
        found = []
        with torch.no_grad():
            for start in range(0, count, 256):
                samples = chosen[start:start + 256]
                batch = self.batch(samples, data)
                if self.step:
                    loss = self.step(self.network.model, batch)
                else:
                    assert self.loss
                    outputs, targets = self.network.model(batch[0]), batch[1]
                    loss = self.loss(outputs, targets)
                    found.append(answers(outputs, targets))
                total += float(loss) * len(samples)
            return Tested(count, total / count, judged(found, lambda: middle(self.loss, outputs, targets)))

    def finish(self, parameters: Floats) -> None:
        self.load(parameters)
