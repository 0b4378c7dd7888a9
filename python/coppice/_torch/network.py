"""Divides the state of a PyTorch module into what travels between the partners, and what all must hold already."""

import contextlib
import copy
import hashlib
from collections.abc import Iterator
from typing import Any

import numpy as np
import numpy.typing as npt
import torch
from torch import nn
from torch.utils.weak import WeakIdKeyDictionary

from coppice._trainer import SUFFIXES, Flags, Floats, Record
from coppice.refused import Refused

Tensors = dict[str, torch.Tensor]

# Weight normalisation divides by the norm of each row, so its tensors must not be pruned.
WEIGHT_NORM = ("weight_g", "weight_v", "weight.original0", "weight.original1")

SAME_VERSIONS = "libraries may rename tensors, so use the operator's code and library versions"

OWN_MEMORY = WeakIdKeyDictionary()  # by buffer, memory that no sample shares


class Network:
    """A network's trainable parameters and floating-point buffers as one vector.

    Counters, which are single whole numbers, stay with each partner. All other tensors are called frozen.
    """

    def __init__(self, model: nn.Module) -> None:
        self.model = model
        self.wrappers = [  # the innermost first
            f"{path}.".lstrip(".") for path, module in model.named_modules()
            if isinstance(module, (nn.DataParallel, nn.parallel.DistributedDataParallel))][::-1]
        self.tensors: Tensors = {}  # in the order of the vector
        known = set()
        buffers = {id(value) for value in self._buffers()}
        for name, value in self._state().items():
            if isinstance(value, (nn.UninitializedParameter, nn.UninitializedBuffer)):
                raise Refused(f"{name} is lazy, and has no shape yet: call the model on one batch first.")
            if value.is_complex() and value.requires_grad:
                raise Refused(f"{name} has complex numbers, which cannot travel: use torch.view_as_real.")
            travels = value.requires_grad if isinstance(value, nn.Parameter) else (
                id(value) in buffers and bool(value.is_meta or value.isfinite().all()))
            if value.is_floating_point() and travels and id(value) not in known:
                self.tensors[name] = value
            known.add(id(value))  # a tensor may have several names
        if not self.parameters():
            raise Refused("The model has no parameters to train.")
        self._place()
        for module in model.modules():
            if isinstance(module, nn.modules.batchnorm._NormBase):  # these only change their buffers in place
                for value in module.buffers():
                    OWN_MEMORY[value] = value.data

    def _plain(self, name: str) -> str:
        """A name without the parts that DataParallel and torch.compile add."""
        for path in self.wrappers:
            if name.startswith(f"{path}module."):
                name = path + name.removeprefix(f"{path}module.")
        return name.replace("_orig_mod.", "")

    def _state(self) -> Tensors:
        return {
            self._plain(name): value for name, value in self.model.state_dict(keep_vars=True).items()
            if isinstance(value, torch.Tensor) and not name.endswith("_extra_state")}

    def _buffers(self) -> Iterator[torch.Tensor]:
        """The buffers that training may change. The scales of a quantised layer are as frozen as its weights."""
        for module in self.model.modules():
            own = [*module.named_parameters(recurse=False), *module.named_buffers(recurse=False)]
            if not any("weight" in name and value.dim() > 1 and not value.is_floating_point() for name, value in own):
                yield from module.buffers(recurse=False)

    def _look_up(self) -> None:
        """A module may assign new tensors to its buffers, instead of changing them in place."""
        state = self._state()
        for name, value in self.tensors.items():
            if name not in state:
                raise Refused(
                    f"Your training has renamed or removed {name}. Build the whole model before you pass it to Coppice:"
                    " call get_peft_model yourself, instead of giving peft_config to a trainer.", "SCRIPT")
            if state[name].numel() != value.numel():
                raise Refused(f"{name} has changed its size, but all tensors must keep theirs.", "SCRIPT")
        self.tensors = {name: state[name] for name in self.tensors}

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

    def parameters(self) -> Tensors:
        """The tensors that gradients change."""
        return {name: value for name, value in self.tensors.items() if isinstance(value, nn.Parameter)}

    def unknown_buffers(self) -> list[str]:
        """The buffers that travel, except the statistics of batch normalisation."""
        statistics = {
            self._plain(f"{path}.{name}".lstrip(".")) for path, module in self.model.named_modules()
            if isinstance(module, nn.modules.batchnorm._BatchNorm) for name in ("running_mean", "running_var")}
        return sorted(self.tensors.keys() - self.parameters().keys() - statistics)

    def loose_tensors(self) -> list[str]:
        """The tensors that modules hold outside their state, unless they are single values or derived weights."""
        return [
            f"{path}.{name}".lstrip(".") for path, module in self.model.named_modules()
            for name, value in vars(module).items()
            if isinstance(value, torch.Tensor) and value.numel() > 1 and value.grad_fn is None
            and not hasattr(module, f"{name}_orig") and not hasattr(module, f"{name}_v") and value.to_dense().any()]

    def local_buffers(self) -> Tensors:
        """The persistent buffers that do not travel, such as counters."""
        local = {id(value) for value in self._buffers()} - {id(value) for value in self.tensors.values()}
        return {name: value for name, value in self._state().items() if name not in self.tensors and id(value) in local}

    def digests(self) -> dict[str, str]:
        """The SHA-256 of each frozen tensor, by name. See is_cache for the names of non-persistent buffers."""
        state = self._state()
        travelling = {id(state.get(name)) for name in self.tensors}
        # PEFT trains a copy of a new head, and keeps the original, which is random and never computes.
        unused = tuple({
            name.partition(".modules_to_save.")[0] + ".original_module."
            for name in self.tensors if ".modules_to_save." in name})
        found = {
            name: digest(value) for name, value in state.items()
            if id(value) not in travelling and not is_counter(value) and not name.startswith(unused)}
        for name, value in self.model.named_buffers():
            if self._plain(name) not in state and not is_counter(value):
                # Each machine computes such constants itself, so their last bits may differ.
                rounded = value.bfloat16() if value.is_floating_point() else value
                found[f"{self._plain(name)} {list(value.shape)}"] = digest(rounded)
        return found

    def shapes(self) -> dict[str, list[int]]:
        """The shapes in a run's definition. Buffers are flat there, because only weights with rows get pruned."""
        return {
            name: list(value.shape)
            if isinstance(value, nn.Parameter) and value.dim() and not name.endswith(WEIGHT_NORM) else [value.numel()]
            for name, value in self.tensors.items()}

    def embeddings(self) -> list[str]:
        """The embedding tables, which are never pruned. Learned positions and class tokens count, too."""
        tables = {
            id(module.weight) for module in self.model.modules() if isinstance(module, (nn.Embedding, nn.EmbeddingBag))}
        return [
            name for name, value in self.parameters().items()
            if id(value) in tables or (value.dim() == 3 and len(value) == 1 and "weight" not in name)]

    def arrange(self, definition: list[Record]) -> str | None:
        """Takes the order of a run's definition. Returns what does not fit."""
        shapes = {self._name(tensor): tensor["shape"] for tensor in definition}
        own = self.shapes()
        for name in [*shapes, *own]:
            theirs, yours = shapes.get(name, "missing"), own.get(name, "missing")
            if theirs != yours:
                advice = f"; {SAME_VERSIONS}" if "missing" in (theirs, yours) else ""
                return f"{name} is {theirs} in its network, but {yours} in yours{advice}"
        self.tensors = {name: self.tensors[name] for name in shapes}
        self._place()
        return None

    def __len__(self) -> int:
        return sum(value.numel() for value in self.tensors.values())

    def vector(self) -> Floats:
        self._look_up()
        return self.joined(self.tensors)

    def of_parameters(self, vector: npt.NDArray[Any]) -> npt.NDArray[Any]:
        """A vector without the values of buffers, which change without any training."""
        return np.concatenate([vector[self.slices[name]] for name in self.parameters()])

    def joined(self, tensors: Tensors) -> Floats:
        """A new vector with these tensors in their places, and zeros elsewhere."""
        vector = np.zeros(len(self), np.float32)
        for name, value in tensors.items():
            torch.from_numpy(vector[self.slices[name]]).copy_(value.detach().reshape(-1))
        return vector

    def split(self, vector: torch.Tensor) -> Tensors:
        """The parts of a vector, in the shapes of the tensors."""
        return {name: vector[part].view(self.tensors[name].shape) for name, part in self.slices.items()}

    def masks(self, mask: Flags) -> Tensors:
        """The parts of a mask, only for the tensors that have pruned values."""
        return {name: part for name, part in self.split(torch.from_numpy(mask)).items() if not part.all()}

    def load(self, vector: Floats) -> None:
        self._look_up()
        with torch.no_grad():
            for name, part in self.split(torch.from_numpy(vector)).items():
                value = self.tensors[name]
                if isinstance(value, nn.Parameter):
                    value.copy_(part)
                else:
                    assign(value, part)
        torch.clear_autocast_cache()  # it has the earlier weights, if the script calls us within autocast


def assign(buffer: torch.Tensor, values: torch.Tensor) -> None:
    """Keeps a buffer's address, because a captured CUDA graph writes to it. But a module may have assigned a sample to
    the buffer, so that first gets memory of its own."""
    own = OWN_MEMORY.get(buffer)  # type: ignore[no-untyped-call]
    if own is not None and own.data_ptr() == buffer.data_ptr() and buffer.shape == values.shape:
        buffer.data.copy_(values)
    else:
        buffer.data = OWN_MEMORY[buffer] = values.to(buffer, copy=True)


def copied(model: nn.Module, memo: dict[int, Any] | None = None) -> nn.Module:
    """Like copy.deepcopy, which refuses the derived tensors that weight normalisation leaves in a module."""
    memo = {} if memo is None else memo
    memo |= {
        id(value): value.detach() for module in model.modules() for value in vars(module).values()
        if isinstance(value, torch.Tensor) and not value.is_leaf}
    try:
        return copy.deepcopy(model, memo)
    except (RuntimeError, TypeError) as e:
        raise Refused(f"Coppice needs a copy of your model, but copy.deepcopy(model) fails: {e}") from None


def check_in_memory(model: nn.Module) -> None:
    """Refuses a model whose weights cannot be read."""
    for name, value in model.named_parameters():
        if value.is_meta:
            raise Refused(
                f"{name} is not in memory, so it can be neither compared nor sent. Load the model with a device_map"
                " that offloads nothing to disk or CPU. If it does not fit, quantise it, or use several GPUs.")


def is_counter(value: torch.Tensor) -> bool:
    return value.numel() == 1 and not value.is_floating_point() and value.dtype != torch.bool


def is_cache(name: str) -> bool:
    """Whether a digest is of a non-persistent buffer. Its name ends with its shape, because a cache may grow."""
    return name.endswith("]")


def digest(tensor: torch.Tensor) -> str:
    if tensor.is_meta:
        return ""
    values = tensor.detach().to_dense().cpu()
    if values.is_quantized:
        values = values.dequantize()
    values = values.float() if values.is_floating_point() else values
    return hashlib.sha256(values.reshape(-1).contiguous().numpy().data).hexdigest()


def differing(one: dict[str, str], other: dict[str, str]) -> list[str]:
    """The frozen tensors whose digests differ. A cache counts only if it has the same shape on both sides."""
    return [
        name for name in one | other
        if one.get(name) != other.get(name) and (not is_cache(name) or (name in one and name in other))]


def frozen_fault(digests: dict[str, str], model: Record) -> str | None:
    """Names a frozen tensor that differs from the network in a run's definition."""
    if model.get("onnx") or model.get("builtIn"):
        return None  # only coppice.save writes digests
    theirs = {tensor["name"]: tensor["sha256"] for tensor in model.get("frozen", [])}
    if not (names := differing(digests, theirs)):
        return None
    if names[0] not in digests or names[0] not in theirs:
        owner = "you have" if names[0] in digests else "the operator has"
        return f"only {owner} the frozen tensor {names[0]} ({len(names)} differ in all); {SAME_VERSIONS}"
    return (f"your frozen tensor {names[0]} differs from the operator's ({len(names)} in all). Frozen tensors are not"
            " sent, so all partners must load them from one file with the same dtype, or set the same seed")


@contextlib.contextmanager
def keeping_modes(model: nn.Module) -> Iterator[None]:
    """Undoes train() and eval() afterwards, because a script may have put single layers in eval mode."""
    modes = [(module, module.training) for module in model.modules()]
    try:
        yield
    finally:
        for module, is_training in modes:
            module.training = is_training
