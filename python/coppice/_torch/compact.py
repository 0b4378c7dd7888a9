"""Makes a PyTorch model smaller when a mask cuts whole channels and neurons, so that it computes faster."""

import contextlib
from dataclasses import dataclass
from typing import Any

import torch
from torch import nn

from coppice._torch.network import Tensors, copied
from coppice.refused import Refused

NORMS = (nn.modules.batchnorm._NormBase,)
CONVOLUTIONS = (nn.Conv1d, nn.Conv2d, nn.Conv3d)
WEIGHTED = (nn.Linear, *CONVOLUTIONS)
NAMES_NO_SIZE = "forward() must not name a number of channels or features: take torch.flatten(x, 1) instead of view."


@dataclass(frozen=True)
class Compact:
    """A smaller model, and where the values of its tensors lie in those of the full one, by their names."""

    model: nn.Module
    places: Tensors


def without_cut_units(model: nn.Module, active: Tensors, inputs: Any) -> Compact:
    """A copy of the model without the channels and neurons that have no active weight.

    active has booleans for each tensor that is trained; pruned weights must be zero in the model. The inputs must be on
    the CPU, because a GPU's TF32 is too coarse to compare the results.

    Raises:
        Refused: If the smaller model would not compute the same.
    """
    small = copied(model)
    with torch.device("cpu"), torch.autocast("cpu", enabled=False), torch.no_grad():
        whole = copied(model).cpu().eval()
        expected, _ = computed(whole, inputs)
        if not isinstance(expected, torch.Tensor):
            raise Refused(f"The module returns a {type(expected).__name__}, but must return one tensor.")
        places: Tensors = {}
        for name, (rows, columns) in channels(whole, active, inputs).items():
            layer = small.get_submodule(name)
            kept = {}
            for part, tensor in layer.state_dict().items():
                if tensor.dim():
                    place = torch.arange(tensor.numel()).view(tensor.shape)[rows]
                    place = place[:, columns] if tensor.dim() > 1 else place
                    places[f"{name}.{part}".lstrip(".")] = place.flatten()
                    kept[part] = tensor.flatten()[place.to(tensor.device)]
            resize(layer, kept)
        found, last = computed(copied(small).cpu().eval(), inputs)
        if not are_close(found, expected):
            raise Refused(f"Without the removed channels, the results of {last} differ. {NAMES_NO_SIZE}")
    return Compact(small, places)


def computed(model: nn.Module, inputs: Any) -> tuple[Any, str]:
    """The outputs, and the name of the last layer with weights. Raises Refused with that name if the model fails."""
    names = {layer: name for name, layer in model.named_modules() if isinstance(layer, WEIGHTED)}
    done = ["its input"]
    with contextlib.ExitStack() as hooks:
        for layer in names:
            hooks.enter_context(layer.register_forward_hook(lambda own, *_: done.append(f"layer {names[own]}")))
        try:
            return model(inputs), done[-1]
        except Exception as e:
            advice = f" {NAMES_NO_SIZE}" if len(done) > 1 else ""
            raise Refused(f"The module fails after {done[-1]}: {str(e).rstrip('.')}.{advice}") from None


def are_close(found: Any, expected: Any) -> bool:
    return bool(expected.shape == found.shape and (found - expected).abs().max() <= 1e-4 * expected.abs().max())


def channels(model: nn.Module, active: Tensors, inputs: Any) -> dict[str, tuple[torch.Tensor, torch.Tensor]]:
    """Which rows and columns each layer keeps.

    Each layer with weights answers NaN in its cut channels. That reaches the following layers through any sum,
    concatenation or flattening, whatever the order in which the module declares them.
    """
    names: dict[nn.Module, str] = {
        layer: name for name, layer in model.named_modules() if isinstance(layer, WEIGHTED + NORMS)}
    kept = {}

    def mark(layer: nn.Module, given: tuple[torch.Tensor, ...], output: torch.Tensor) -> torch.Tensor:
        name, axis = names[layer], -1 if isinstance(layer, nn.Linear) else 1
        arriving = ~given[0].isnan().movedim(axis, -1).flatten(0, -2).any(0)
        if isinstance(layer, NORMS):
            kept[name] = arriving, arriving
            return output
        assert isinstance(layer, WEIGHTED)
        used = active.get(f"{name}.weight".lstrip("."), torch.ones_like(layer.weight, dtype=torch.bool)).cpu()
        rows, columns = used.flatten(1).any(1), used.transpose(0, 1).flatten(1).any(1)
        if getattr(layer, "groups", 1) > 1:  # only a depthwise convolution can lose channels
            fits = torch.equal(rows, arriving) or bool(rows.all() and arriving.all())
            arriving = torch.ones_like(columns)
        else:
            fits = not (columns & ~arriving).any()
        if not fits:
            raise Refused(f"layer {name} still reads a channel that has no weights")
        kept[name] = rows, arriving
        return torch.where(rows, torch.ones_like(output).movedim(axis, -1), torch.nan).movedim(-1, axis).contiguous()

    with contextlib.ExitStack() as hooks:
        for layer in names:
            hooks.enter_context(layer.register_forward_hook(mark))
        try:
            model(inputs)
        except Refused as e:
            raise Refused(f"The module has lost no whole channels: {e}. Train it with max_macs=.") from None
    if unused := [name for name in names.values() if name not in kept]:
        raise Refused(f"Layer {unused[0]} does not take part in a prediction, so its channels are unknown.")
    return kept


def resize(layer: nn.Module, tensors: Tensors) -> None:
    """Gives a layer tensors with fewer channels, and the attributes that describe them."""
    for part, value in tensors.items():
        old = getattr(layer, part)
        value = value.to(old, copy=True)
        if old.dim() == 4 and not old.is_contiguous():
            value = value.contiguous(memory_format=torch.channels_last)
        setattr(layer, part, nn.Parameter(value, old.requires_grad) if isinstance(old, nn.Parameter) else value)
    if isinstance(layer, nn.Linear):
        layer.out_features, layer.in_features = layer.weight.shape
    elif isinstance(layer, CONVOLUTIONS):
        if layer.groups > 1:
            layer.groups = layer.groups * len(layer.weight) // layer.out_channels
        layer.out_channels, layer.in_channels = len(layer.weight), layer.weight.shape[1] * layer.groups
    elif isinstance(layer, NORMS):
        layer.num_features = next((len(value) for value in tensors.values() if value.dim()), layer.num_features)
