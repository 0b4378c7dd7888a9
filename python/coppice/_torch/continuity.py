"""Notices a loop that replaces the round's weights, as by loading a checkpoint. Its partner would train alone."""

import contextlib
from collections.abc import Callable, Iterator
from enum import Enum, IntEnum, auto
from itertools import pairwise
from typing import Any

import numpy as np
import numpy.typing as npt
import torch
from torch.optim.optimizer import Optimizer, register_optimizer_step_post_hook, register_optimizer_step_pre_hook

from coppice._torch.network import Network
from coppice._trainer import Floats, Work
from coppice.refused import Refused

History = dict[str, npt.NDArray[np.int64]]  # by tensor, hashes of its values and their changes in earlier rounds

HALVES = (torch.float16, torch.bfloat16)


class Phase(Enum):
    """When a loop has changed a tensor."""

    BEFORE_TRAINING = auto()
    TRAINING = auto()
    BETWEEN_STEPS = auto()


class Origin(IntEnum):
    """Where a tensor's values come from, from harmless to certainly wrong."""

    ROUND = auto()  # the round's weights, trained or constrained
    EDITED = auto()
    RESET = auto()  # to fixed or unrelated values
    CHECKPOINT = auto()  # the exact result of this partner's training in an earlier round


class Continuity:
    """Follows some values of some tensors through one round.

    What an optimiser does is never evidence, because values with tiny gradients repeat by chance.
    """

    def __init__(self, network: Network, work: Work, earlier: History) -> None:
        self.network, self.work, self.earlier = network, work, earlier
        names = list(network.parameters())
        matrices = [name for name in names if network.tensors[name].dim() > 1] or names
        self.matrices = matrices[::1 + len(matrices) // 8]
        self.watched = list(dict.fromkeys(self.matrices + names[::1 + len(names) // 4] + names[-2:]))
        self.own = set(network.parameters().values())
        self.rates: list[Any] = []  # the learning rates of all steps on this model
        self.has_gradient = self.has_stepped = False
        self.moments: list[tuple[Phase, torch.Tensor]] = []
        self._note(Phase.BEFORE_TRAINING)

    @contextlib.contextmanager
    def hooked(self) -> Iterator[None]:
        with contextlib.ExitStack() as hooks:
            hooks.enter_context(register_optimizer_step_pre_hook(self._before_step))
            hooks.enter_context(register_optimizer_step_post_hook(lambda *_: self._note(Phase.TRAINING)))
            for value in self.own:
                if value.requires_grad:  # some loops change the weights without an optimiser
                    hooks.enter_context(value.register_hook(self._on_gradient))  # type: ignore[no-untyped-call]
            yield

    def _parts(self) -> list[torch.Tensor]:
        """Some values of each watched tensor. They stay on the device, so that no step waits for a GPU."""
        flat = [self.network.tensors[name].detach().flatten() for name in self.watched]
        return [values[::1 + len(values) // 64].to(flat[0].device) for values in flat]

    def _note(self, phase: Phase) -> None:
        self.moments.append((phase, torch.cat(self._parts())))

    def _on_gradient(self, _: torch.Tensor) -> None:
        if not (self.has_gradient or self.has_stepped):
            self._note(Phase.BEFORE_TRAINING)
        self.has_gradient = True

    def _before_step(self, optimiser: Optimizer, *_: Any) -> None:
        self._note(Phase.BETWEEN_STEPS if self.has_stepped else Phase.BEFORE_TRAINING)
        self.has_stepped = True
        self.rates += [group.get("lr") for group in optimiser.param_groups if not self.own.isdisjoint(group["params"])]

    @property
    def has_rate_zero(self) -> bool:
        return bool(self.rates) and all(rate == 0 for rate in self.rates)

    def check(self, warn: Callable[[str], None]) -> None:
        """Ends the round. Raises Refused if the result comes from an own checkpoint, or if most layers were reset."""
        self._note(Phase.BETWEEN_STEPS if self.rates else Phase.TRAINING)
        ends = np.cumsum([len(part) for part in self._parts()])
        moments = np.stack([values.float().cpu().numpy() for _, values in self.moments])
        paths = dict(zip(self.watched, np.split(moments, ends[:-1], axis=1), strict=True))
        origins, history = {}, {}
        for name, path in paths.items():
            origins[name], history[name] = self._trace(path, self.earlier.get(name, np.zeros(0, np.int64)))
        moved = sum(bool((paths[name] != paths[name][0]).any()) for name in self.matrices)
        reset = sum(origins[name] >= Origin.RESET for name in self.matrices)
        if Origin.CHECKPOINT in origins.values() or (reset > moved / 2 and reset >= min(2, len(self.matrices))):
            raise Refused(
                f"In round {self.work.round}, your train function has replaced the model's weights, so no update was"
                " sent. Do not reset them, and do not load your checkpoint of an earlier round. That undoes what the"
                " partners have learned together. To keep the optimiser's state, create the optimiser once, outside"
                " the function.", "SCRIPT")
        if edited := [name for name, origin in origins.items() if origin > Origin.ROUND]:
            warn(f"Your train function changes {edited[0]} outside of its optimiser. A constraint is fine, but a reset"
                 " or an earlier checkpoint undoes what the partners have learned together.")
        self.earlier.update(history)

    def _trace(self, path: Floats, earlier: npt.NDArray[np.int64]) -> tuple[Origin, npt.NDArray[np.int64]]:
        """Returns the origin of a tensor's last values, and its new history. The path has a row for each moment."""
        origins = {key(path[0]): Origin.ROUND}
        # A checkpoint may be saved in half precision.
        notes = [key(torch.from_numpy(path[-1]).to(dtype).float().numpy()) for dtype in HALVES]
        for (phase, _), (before, after) in zip(self.moments[1:], pairwise(path), strict=True):
            if key(after) in origins:  # unchanged, or back at an earlier step of this round
                continue
            origin = Origin.ROUND
            if phase is Phase.TRAINING and len(np.unique(abs(after))) > 3:  # fewer values could repeat by chance
                notes.append(key(after, phase))
            if phase is not Phase.TRAINING or not self.rates:
                notes.append(key(after, key(before)))
                # After a dropped sum, a seeded loop repeats its changes. In round 0, a loop may initialise weights.
                if notes[-1] not in earlier and self.work.round > 0:
                    origin = judge(before, after, phase, earlier)
            origins[key(after)] = max(origin, origins[key(before)])
        return origins[key(path[-1])], np.union1d(earlier, [*origins, *notes])


def key(values: Floats, context: object = None) -> int:
    return hash((values.tobytes(), context))


def judge(before: Floats, after: Floats, phase: Phase, earlier: npt.NDArray[np.int64]) -> Origin:
    """The origin of values that no optimiser has written."""
    is_first = phase is Phase.BEFORE_TRAINING
    if is_first and before @ after <= np.linalg.norm(before) * np.linalg.norm(after) / 2:
        return Origin.RESET
    if not (is_first or key(after) in earlier) or not np.isfinite(after).all() or is_constraint(before, after):
        return Origin.ROUND
    if phase is Phase.TRAINING:  # steps by hand may converge to the same values in each round
        return Origin.EDITED
    if key(after, Phase.TRAINING) in earlier:
        return Origin.CHECKPOINT
    return Origin.RESET if key(after) in earlier else Origin.EDITED


def is_constraint(before: Floats, after: Floats) -> bool:
    """Whether scaling, clamping or rounding explains a change. These can lead to the same values in each round."""
    values = torch.from_numpy(after[after != 0])
    if len(np.unique(values)) < len(values) and (np.diff(after[np.lexsort((after, before))]) >= 0).all():
        return True  # it has merged some values, and kept their order
    error = max((torch.finfo(dtype).eps for dtype in HALVES if values.equal(values.to(dtype).float())), default=1e-6)
    scaled = before * (np.linalg.norm(after) / (np.linalg.norm(before) or 1))
    return any(np.allclose(after, guess, error, 1e-7) for guess in (scaled, before.clip(after.min(), after.max())))
