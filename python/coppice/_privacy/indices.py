"""Keeps one bad sample from breaking a GPU for all later ones.

A label or token that is out of range fails an assertion on a GPU, and every later call fails, too. One record would
then change a noisy sum by far more than its noise hides. The CPU's kernels raise an ordinary error instead.
"""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import torch
from torch.nn.functional import binary_cross_entropy, one_hot
from torch.overrides import TorchFunctionMode

from coppice.refused import Refused


class CheckedIndices(TorchFunctionMode):
    """First tries each function that may take indices or probabilities on the CPU."""

    def __torch_function__(
            self, func: Callable[..., Any], types: Any, args: Any = (), kwargs: dict[str, Any] | None = None) -> Any:
        kwargs = kwargs or {}
        tensors = list(tensors_in([*args, *kwargs.values()]))
        has_indices = len(tensors) > 1 and any(one.dtype in (torch.int32, torch.int64) for one in tensors)
        if has_indices or func in (binary_cross_entropy, one_hot):
            named = {name: on_cpu(value, has_indices) for name, value in kwargs.items()}
            with contextlib.suppress(NotImplementedError), torch.no_grad():  # some kernels exist only for a GPU
                func(*on_cpu(args, has_indices), **named)
        return func(*args, **kwargs)


def tensors_in(value: Any) -> Iterator[torch.Tensor]:
    if isinstance(value, torch.Tensor):
        yield value
    elif isinstance(value, (list, tuple)):
        for part in value:
            yield from tensors_in(part)


def on_cpu(value: Any, only_indices: bool) -> Any:
    """With only_indices, floats get no values, because copying an embedding table would take longer than the step."""
    if type(value) in (list, tuple):
        return type(value)(on_cpu(part, only_indices) for part in value)
    if not isinstance(value, torch.Tensor):
        return value
    if only_indices and value.is_floating_point():
        return torch.empty(value.shape, dtype=torch.float32, device="cpu")  # a GPU's autocast may mix types
    return value.detach().to("cpu", copy=True)


def check_usable(device: torch.device) -> None:
    """Refuses to continue if a sample has broken the device all the same."""
    try:
        torch.ones(1, device=device).item()
    except RuntimeError:
        raise Refused(
            f"The device {device} has failed, so no update was sent. Start your script again, with"
            ' device="cpu" if that happens again.', "SCRIPT") from None
