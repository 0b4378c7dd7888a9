"""Makes a PyTorch model smaller when a mask cuts whole channels and neurons, so training steps get faster."""

import copy
from dataclasses import dataclass
from typing import Any

import torch
from torch import nn

from coppice._torch.network import keeping_modes

NORMS = (nn.modules.batchnorm._BatchNorm, nn.LayerNorm, nn.GroupNorm, nn.modules.instancenorm._InstanceNorm)
WEIGHTED = (nn.Linear, nn.modules.conv._ConvNd)


@dataclass(frozen=True)
class Compact:
    """A smaller model, and where the values of its tensors lie in those of the full one, by their names."""

    model: nn.Module
    places: dict[str, torch.Tensor]


def without_cut_units(model: nn.Module, active: dict[str, torch.Tensor], sample: Any) -> Compact | None:
    """The model without channels and neurons that have no active weight, or None if it would not compute the same.

    active has a tensor of booleans for each tensor that is trained; pruned weights must be zero in the model. sample is
    an input to compare the results with.
    """
    small = copy.deepcopy(model)
    places: dict[str, torch.Tensor] = {}
    rows: torch.Tensor | None = None  # of the last layer with weights; a normalisation after it has the same
    columns: torch.Tensor | None
    has_shrunk = False
    for name, module in small.named_modules():
        if isinstance(module, WEIGHTED):
            used = active.get(name + ".weight")
            if used is None:  # it is frozen
                rows = None
                continue
            rows, columns = used.flatten(1).any(1), used.transpose(0, 1).flatten(1).any(1)
            groups = getattr(module, "groups", 1)
            if isinstance(groups, int) and groups > 1:
                columns[:] = True
                module.groups = groups * int(rows.sum()) // len(rows)
        elif isinstance(module, NORMS):
            columns = None
        else:
            continue
        for part, tensor in [*module.named_parameters(recurse=False), *module.named_buffers(recurse=False)]:
            if tensor.dim() == 0 or rows is None or len(tensor) != len(rows):
                continue
            kept = torch.arange(tensor.numel()).view_as(tensor)[rows]
            if tensor.dim() > 1 and columns is not None:
                kept = kept[:, columns]
            places[f"{name}.{part}"] = kept.flatten()
            has_shrunk |= kept.numel() < tensor.numel()
            tensor.data = tensor.data.flatten()[kept.to(tensor.device)]
    return Compact(small, places) if has_shrunk and same_results(model, small, sample) else None


def same_results(model: nn.Module, small: nn.Module, sample: Any) -> bool:
    """Some models name their sizes in forward(), so they cannot shrink."""
    try:
        with keeping_modes(model), keeping_modes(small), torch.no_grad():
            expected, found = model.eval()(sample), small.eval()(sample)
        return bool(
            expected.shape == found.shape and (found - expected).abs().max() <= 1e-4 * expected.abs().max())
    except (RuntimeError, AttributeError):
        return False
