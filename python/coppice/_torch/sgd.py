"""Trains with loss= or step=. The run says how: all agents train by the same rules."""

import contextlib
import itertools
import secrets
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import numpy as np
import numpy.typing as npt
import torch
from torch.utils.data import Dataset, default_collate

from coppice._privacy.anonymity import Anonymity
from coppice._privacy.indices import CheckedIndices, check_usable
from coppice._privacy.randomness import Randomness
from coppice._privacy.samples import content
from coppice._torch.compact import without_cut_units
from coppice._torch.metrics import answers, judged, loss_of_mean, middle
from coppice._torch.network import Network, Tensors, assign, keeping_modes
from coppice._torch.trainer import Test, TorchTrainer, check_samples, is_function
from coppice._trainer import NEEDS_CLASSES, NO_VALUES, Flags, Floats, Record, Tested, Trained, Work, has_epsilon
from coppice.refused import Refused
from coppice.table import Table

Loss = Callable[[Any, Any], torch.Tensor]
Step = Callable[[torch.nn.Module, Any], torch.Tensor]
Places = npt.NDArray[np.int64] | slice

NEEDS_LOOP = "If your batches need a sampler or a collate_fn, pass your training loop as train=."

# The same limits as those of Coppice's own agents.
MAX_COMMON = 0.6  # share of the inputs' squares that all samples have in common
LARGEST_VALUE = 5  # root of the inputs' mean square
MARGIN = 1 - 1e-6  # more than all rounding errors of a record's length


def moved(batch: Any, device: torch.device) -> Any:
    """A batch with all its tensors on a device."""
    if hasattr(batch, "to"):  # also the batches of some libraries
        return batch.to(device)
    if isinstance(batch, Mapping):
        return {name: moved(value, device) for name, value in batch.items()}
    if isinstance(batch, (list, tuple)):
        return getattr(batch, "_make", list)(moved(value, device) for value in batch)
    return batch


def parameters_of(loss: torch.Tensor) -> list[torch.nn.Parameter]:
    """All parameters that backward() would reach."""
    nodes, pending = set(), [loss.grad_fn]
    while pending:
        if (node := pending.pop()) is not None and node not in nodes:
            nodes.add(node)
            pending += [following for following, _ in node.next_functions]
    return [leaf for node in nodes if isinstance(leaf := getattr(node, "variable", None), torch.nn.Parameter)]


class SgdTrainer(TorchTrainer):
    """Trains with plain SGD on batches of the run's size."""

    def __init__(
            self, model: torch.nn.Module, data: Dataset[Any] | Table | None, loss: Loss | None,
            device: str | torch.device | None, test: Dataset[Any] | Table | Test | None, step: Step | None = None,
    ) -> None:
        """A step gives the loss of a batch. Without it, a batch has inputs and targets for the loss."""
        super().__init__(model, data, device, test if is_function(test) else None)
        if isinstance(loss, torch.nn.Module):
            loss.to(self.device)  # it may have weights of classes
        if any(isinstance(one, Table) and (step or one.targets is None) for one in (data, test)):
            raise Refused("A Table needs targets, and loss= instead of step=.")
        self.loss = loss
        self.step = step
        self.held_out: Any = None if self.test_function else test
        if self.held_out is not None:
            check_samples(self.held_out)
        self.small: tuple[Flags, Network, Places] | None = None  # the network that is trained under a mask
        self.hides_rare_values = False
        self.anonymity: Anonymity | None = None
        self.knows_classes = self.has_many_outputs = False
        if self.table is None:
            self.try_out()
            self.local = self.local_buffers()  # the first batch may have resized one

    def encode_tables(self) -> None:
        if isinstance(self.held_out, Table):
            self.held_out = self.pairs(self.held_out)
        super().encode_tables()
        if self.table is not None:
            self.anonymity = None
            self.try_out()

    def hide_rare_values(self, cohort: Sequence[int]) -> Sequence[int]:
        self.hides_rare_values = True
        if self.step:  # only the script understands its batches
            return cohort
        self.anonymity = (
            self.round_table(self.table, cohort, self.has_many_outputs) if self.table
            else Anonymity(self.data, cohort, self.has_many_outputs))
        return self.anonymity.kept

    @torch.enable_grad()  # whatever the script has set, as for the steps
    def try_out(self) -> None:
        """Computes some samples, so that a mistake shows before others wait for this partner."""
        batch = self.batch(range(min(2, self.samples)), self.data)
        for other in range(2, self.samples, 1 + self.samples // 100):
            try:
                self.batch([0, other], self.data)
            except Refused:
                raise
            except Exception:  # runs with noise tolerate a sample that cannot be read
                continue
        if self.table:
            batch[0].zero_()  # a refusal is public, and a crafted scaling could make it depend on a cell
        described = "a batch"
        if not self.step:
            if not isinstance(batch, (list, tuple)) or len(batch) != 2:
                raise Refused("The data must give pairs of input and target. For others, use train= or step=.")
            shapes = " and ".join(
                f"{name} of {list(part.shape)}" for name, part in zip(("inputs", "targets"), batch, strict=True)
                if isinstance(part, torch.Tensor))
            described += f" with {shapes}"
            self.knows_classes = isinstance(batch[1], torch.Tensor) and batch[1].numel() == len(batch[1])
        model = self.network.model
        model.zero_grad()
        statistics = {name: buffer.clone() for name, buffer in model.named_buffers()}
        try:
            with keeping_modes(model):
                model.train(self.step is not None)  # some models compute their loss only then
                loss = self.loss_of(model, batch)
                if self.knows_classes:
                    outputs = model(batch[0])
                    self.has_many_outputs = not isinstance(outputs, torch.Tensor) or outputs.numel() > len(batch[1])
        except Exception as e:
            raise ValueError(f"The model cannot compute {described}: {str(e).rstrip('.')}. {NEEDS_LOOP}") from e
        for name, buffer in model.named_buffers():
            if name in statistics and buffer.shape == statistics[name].shape:
                assign(buffer, statistics[name])
        if any(value.grad is not None for value in self.network.parameters().values()):
            raise Refused("Your step must only return the loss: leave out backward() and the optimiser, or use train=.")
        if not isinstance(loss, torch.Tensor) or loss.numel() != 1:
            found = f"has shape {list(loss.shape)}" if isinstance(loss, torch.Tensor) else f"is a {type(loss).__name__}"
            raise Refused(f"The loss must be a tensor with one number, the mean over a batch, but it {found}.")
        if not loss.requires_grad:
            raise Refused("The loss has no gradient. Do not use detach(), item() or torch.no_grad() on the way to it.")
        if set(parameters_of(loss)) - set(model.parameters()):
            raise Refused(
                "Your loss has trainable weights outside the model, which would be neither trained nor sent. Move them"
                " into the model, and pass your loop as train=. If they must not change, freeze them.")

    def batch(self, samples: Iterable[int], data: Dataset[Any]) -> Any:
        read = [data[sample] for sample in samples]
        try:
            return moved(default_collate(read), self.device)
        except (KeyError, RuntimeError, TypeError) as e:
            raise Refused(f"Your samples do not fit into one batch: {str(e).rstrip('.')}. {NEEDS_LOOP}") from None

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
        first = next(iter(self.network.parameters().values()))
        earlier = itertools.takewhile(lambda value: value is not first, self.network.model.parameters())
        if first.dim() != 2 or any(value.dim() > 2 and not value.requires_grad for value in earlier):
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
        if not has_epsilon(definition):
            return None
        if buffers := [name for name in self.network.tensors if name not in self.network.parameters()]:
            return (f"it has privacy.epsilon, whose noise would spoil the buffer {buffers[0]}; use group normalisation"
                    " instead of batch normalisation, and persistent=False for constants")
        if any(getattr(self.loss, name, None) is not None for name in ("weight", "pos_weight")):
            self.warn("Differential privacy clips each sample's gradient, so your loss's class weights have little or"
                      " no effect. They work in runs without noise, with loss= or train=.")
        return None

    def train_records(self, work: Work, sensitivity: float) -> Trained:
        """Sums the steps of all samples, each cut to length 1."""
        numbers, losses = np.zeros(len(self.network), np.int64), []
        active = self.network.masks(work.mask)
        randomness = Randomness(self.data, self.network.model, self.loss, self.step)
        reason = "they have no finite gradient"
        # In a secret order, in case the script has further state that one record passes to the next.
        for sample in secrets.SystemRandom().sample(range(self.samples), self.samples):
            try:
                self.load(work.parameters)  # a network may change itself while it computes
                randomness.seed(work.round, b"")  # reading a sample may augment it
                randomness.seed(work.round, content(self.data[sample]))
                with contextlib.nullcontext() if self.device.type == "cpu" else CheckedIndices():
                    gradients, loss = self.run_steps(
                        self.network, [self.batch([sample], self.data)], 0, active, work.class_weights)
                joined = self.network.joined(gradients)  # a GPU reports its errors only now
            except Exception as e:  # a failure would show that this record is here
                check_usable(self.device)
                reason = f"sample {sample} fails with {e!r}"
                continue
            gradient = np.where(work.mask, joined, 0).astype(np.float64)
            length = float(np.linalg.norm(gradient))
            if np.isfinite(length):
                numbers -= (gradient * (MARGIN * sensitivity / max(1, length))).astype(np.int64)  # towards 0
                losses.append(float(loss))
        if left_out := self.samples - len(losses):
            print(f"{left_out} of {self.samples} samples are left out: {reason}.", flush=True)
        return Trained(numbers.astype(np.float32), NO_VALUES, float(np.mean(losses)) if losses else None)

    def train(self, work: Work) -> Trained:
        return super().train(work) if work.sensitivity is None else self.train_records(work, work.sensitivity)

    def train_on(self, work: Work) -> Trained:
        self.load(work.parameters)
        network, places = self.without_cut_units(work)
        if network is not self.network:
            network.load(work.parameters[places])
        data = (self.rounded or self.hashed) if self.hides_rare_values else self.data
        batches = (self.batch(samples, data) for samples in work.batches)
        if self.anonymity:
            batches = (self.anonymity.clamp(batch) for batch in batches)
        summed, loss = self.run_steps(
            network, batches, work.learning_rate, network.masks(work.mask[places]), work.class_weights,
            work.needs_gradients)
        delta = change = network.vector()
        change -= work.parameters[places]
        if network is not self.network:
            delta = np.zeros(len(self.network), np.float32)
            delta[places] = change
        gradients = network.joined(summed) if work.needs_gradients else NO_VALUES
        return Trained(delta, gradients, float(loss) / len(work.batches))

    def without_cut_units(self, work: Work) -> tuple[Network, Places]:
        """A network without the units that the mask cuts, and the places of its parameters in the whole vector."""
        if work.needs_gradients or self.step or work.mask.all():
            return self.network, slice(None)
        if self.small is None or not np.array_equal(self.small[0], work.mask):
            self.small = work.mask, self.network, slice(None)
            active = self.network.split(torch.from_numpy(work.mask))
            if any(part.dim() > 1 and not part.flatten(1).any(1).all() for part in active.values()):
                inputs, _ = moved(self.batch(range(min(2, self.samples)), self.data), torch.device("cpu"))
                with contextlib.suppress(Refused):  # then the whole network trains
                    found = without_cut_units(self.network.model, active, inputs)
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
            class_weights: list[float] | None = None, sums_gradients: bool = True,
    ) -> tuple[Tensors, torch.Tensor]:
        """Trains the active weights. Returns the summed gradients of all weights, and the summed loss."""
        active = {name: value.to(network.tensors[name].device) for name, value in active.items()}
        parameters = network.parameters()
        gradients = {name: torch.zeros_like(value) for name, value in parameters.items() if sums_gradients}
        total = torch.zeros((), device=self.device)
        weights = None if class_weights is None else torch.tensor(class_weights, device=self.device)
        if not network.model.training:  # otherwise the script may have put a frozen part in eval mode
            network.model.train()
        for batch in batches:
            network.model.zero_grad()
            loss = self.loss_of(network.model, batch, weights)
            loss.backward()  # type: ignore[no-untyped-call]
            total += loss.detach().to(self.device)
            with torch.no_grad():
                for name, value in parameters.items():
                    if value.grad is not None:
                        if sums_gradients:
                            gradients[name] += value.grad
                        value.sub_(value.grad * active[name] if name in active else value.grad, alpha=rate)
        return gradients, total

    @property
    def tests_locally(self) -> bool:
        return self.test_function is not None or self.held_out is not None

    def test(self, parameters: Floats) -> Tested | None:
        if self.held_out is None:
            return super().test(parameters)
        return self.test_on(self.held_out, range(len(self.held_out)), parameters)

    def test_own(self, parameters: Floats) -> Tested | None:
        """Tests on at most 1,000 of the training samples."""
        return self.test_on(self.data, range(0, self.samples, 1 + self.samples // 1000), parameters)

    def test_on(self, data: Dataset[Any], chosen: range, parameters: Floats) -> Tested:
        self.load(parameters)
        count, total, of_mean = len(chosen), 0.0, 0.0
        found = []
        with keeping_modes(self.network.model), torch.no_grad():
            self.network.model.eval()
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
                    of_mean += loss_of_mean(self.loss, outputs, targets, found[-1]) * len(samples)
                total += float(loss) * len(samples)
            result = judged(found, lambda: middle(self.loss, outputs, targets))
            return Tested(count, total / count, result, loss_of_mean=of_mean / count)
