"""Trains with the script's own function, and prunes the network from outside through hooks."""

import contextlib
import copy
import functools
import inspect
import math
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy as np
import numpy.typing as npt
import torch
from torch.optim.optimizer import Optimizer, register_optimizer_step_post_hook, register_optimizer_step_pre_hook
from torch.utils.data import Dataset

from coppice._privacy.allowed import Cohort
from coppice._torch.network import Network, Tensors
from coppice._torch.trainer import Test, TorchTrainer
from coppice._trainer import MIN_SAMPLES, NO_VALUES, Floats, Trained, Work
from coppice.refused import Refused
from coppice.table import Table

# The largest allowed change of the weights before a round's first step, as a share of the update's norm.
MAX_JUMP = 0.1


class LoopTrainer(TorchTrainer):
    """Calls train(model, data) once per round. The run's batches and learning rate play no part."""

    def __init__(
            self, model: torch.nn.Module, data: Dataset[Any] | Table, train: Callable[..., Any],
            device: str | torch.device | None, test: Dataset[Any] | Table | Test | None) -> None:
        super().__init__(model, data, device, test)
        self.loop = train
        try:
            self.takes_round = "round" in inspect.signature(train).parameters
            inspect.signature(train).bind(model, data, **({"round": 0} if self.takes_round else {}))
        except TypeError as e:
            raise Refused(f"train= must be a function of (model, data) or (model, data, round): {e}.") from None
        self.cohort: Sequence[int] | None = None  # None in an open run, which uses all samples
        self.cohorts: list[Cohort] = []  # all runs share them, because a function may keep its loader
        self.last_read: list[int] = []
        self.earlier: dict[int, npt.NDArray[np.int64]] = {}  # for Continuity

    def fork(self) -> "LoopTrainer":
        forked = super().fork()
        forked.earlier = {}
        return forked

    def hide_rare_values(self, cohort: Sequence[int]) -> Sequence[int]:
        self.cohort = super().hide_rare_values(cohort)
        return self.cohort

    def allowed(self) -> Cohort:
        """The same object as in the last round, unless the samples have changed."""
        is_guarded = self.cohort is not None and not self.table and not self.hashed.is_random
        indices = range(self.samples) if self.cohort is None else self.cohort
        new = Cohort(self.rounded or self.data, indices, self.hashed if is_guarded else None)
        for known in self.cohorts:
            if known.identity == new.identity:
                return known
        self.cohorts.append(new)
        return new

    def before_step(self, optimiser: Optimizer, *_: Any) -> None:
        if optimiser not in STATES:
            STATES[optimiser] = OptimiserStates(optimiser, self.definition.get("runId"))
            trained = {value for group in optimiser.param_groups for value in group["params"] if value.requires_grad}
            if trained - set(self.network.model.parameters()):
                self.warn("Your optimiser trains weights outside the model. They are not sent, so each partner has its"
                          " own. If all need the same, as for a loss with class centres, move them into the model.")
        STATES[optimiser].switch(optimiser, self.definition.get("runId"))

    def check_reads(self, cohort: Cohort) -> None:
        read = np.flatnonzero(cohort.marks.numpy()).tolist()
        if self.cohort is not None and 0 < len(read) < min(MIN_SAMPLES, len(self.cohort)):
            self.warn(f"Your train function has read fewer than {MIN_SAMPLES} samples of its data in a round, so the"
                      " sum of updates could show them. Take more steps, and train only on the data that it gets.")
        if 0 < len(read) < 0.9 * len(cohort.indices) and read == self.last_read:  # drop_last may leave out a few
            self.warn(f"Your train function has read the same {len(read)} of {len(cohort.indices)} samples as in the"
                      " last round. Unless you want that, shuffle with a new seed in each round.")
        self.last_read = read

    def check_idle(self, work: Work, continuity: "Continuity") -> None:
        """If the others send zeros, a sum shows one partner's update. Only a schedule may begin or end at rate 0."""
        is_last = work.round + 1 == self.definition.get("rounds")
        if work.round == 0 or (is_last and continuity.has_stepped):
            self.warn(f"Your train function has not changed the weights in round {work.round}.")
            return
        advice = "It has returned to the weights that it got: choose the best among the trained epochs instead." if (
            continuity.has_moved) else (
            "It must train the model that it gets, with an optimiser for that model and a learning rate above 0. A"
            " trainer or schedule that has reached its end does nothing, so create a new Trainer in each round.")
        raise Refused(
            f"Your train function has not changed the weights in round {work.round}, so no update was sent. {advice}",
            "SCRIPT")

    @torch.enable_grad()
    def train_on(self, work: Work) -> Trained:
        self.load(work.parameters)
        model, cohort = self.network.model, self.allowed()
        masking = Masking(self.network.parameters(), self.network.masks(work.mask), work.needs_gradients)
        continuity = Continuity(self.network, work, self.earlier)
        model.zero_grad()
        with (register_optimizer_step_pre_hook(self.before_step), masking.hooked(), continuity.hooked(),
              cohort.watched()):
            returned = self.loop(model, cohort.view(), **({"round": work.round} if self.takes_round else {}))
        self.check_reads(cohort)
        self.check_precision("Your trainer has converted it: switch that off, as with bf16=False for TRL.")
        delta = self.network.vector()
        delta -= work.parameters
        change = self.network.of_parameters(delta)
        continuity.check(change)
        if not change.any():
            self.check_idle(work, continuity)
        elif np.nan_to_num(delta[~work.mask]).any() or (work.needs_gradients and not masking.gradients):
            self.warn("Your train function trains a copy of the model, or sets weights by hand. Pruning cannot follow"
                      " that, and will cost more accuracy. Train the model that the function gets.")
        gradients = NO_VALUES
        if work.needs_gradients:
            # Only proportions may count, or one partner's loss scaling or many steps would outvote all others.
            gradients = self.network.joined(masking.gradients) if masking.gradients else delta.copy()
            gradients *= len(work.batches) / (np.linalg.norm(gradients) or 1)
        return Trained(delta, gradients, as_loss(returned))


def as_loss(returned: Any) -> float | None:
    """A function may return its loss, or anything else."""
    if isinstance(returned, (torch.Tensor, np.floating)) and not returned.ndim:
        returned = returned.item()
    return returned if isinstance(returned, float) and math.isfinite(returned) else None


class Continuity:
    """Notices a loop that replaces the round's weights, as by loading a checkpoint. Its partner would train alone.

    A loop may still clamp, decay or normalise weights, and return to the best step of the same round.
    """

    def __init__(self, network: Network, work: Work, earlier: dict[int, npt.NDArray[np.int64]]) -> None:
        """earlier has, by round, the hashes of all values that this partner's tensors have had. Each step adds some."""
        self.network, self.work, self.earlier = network, work, earlier
        names = list(network.parameters())
        self.watched = list(dict.fromkeys(names[::1 + len(names) // 8] + names[-2:]))
        self.moments = [self._sample()]
        self.jumps: dict[str, float] = {}  # until the first gradient, and until the first step

    @contextlib.contextmanager
    def hooked(self) -> Iterator[None]:
        with contextlib.ExitStack() as hooks:
            hooks.enter_context(register_optimizer_step_pre_hook(functools.partial(self._at_first, "step")))
            hooks.enter_context(register_optimizer_step_post_hook(lambda *_: self.moments.append(self._sample())))
            for value in self.network.parameters().values():
                if value.requires_grad:  # some loops change the weights without an optimiser
                    hook = functools.partial(self._at_first, "gradient")
                    hooks.enter_context(value.register_hook(hook))  # type: ignore[no-untyped-call]
            yield

    def _parts(self) -> list[torch.Tensor]:
        """Some values of each watched tensor. They stay on the device, so that no step waits for a GPU."""
        flat = [self.network.tensors[name].detach().flatten() for name in self.watched]
        return [values[::1 + len(values) // 64].to(flat[0].device) for values in flat]

    def _sample(self) -> torch.Tensor:
        return torch.cat(self._parts())

    def _first_round(self, values: int) -> int:
        return min((number for number, hashes in self.earlier.items() if values in hashes), default=self.work.round)

    def _at_first(self, event: str, *_: Any) -> None:
        if event not in self.jumps:
            self.jumps[event] = self._jump()
            self.moments.append(self._sample())

    def _jump(self) -> float:
        """How far the weights have moved, apart from constraints. Returns 0 unless most of them have changed."""
        now, loaded = self.network.vector(), self.work.parameters
        if self.network.of_parameters(now != loaded).mean() <= self.network.of_parameters(self.work.mask).mean() / 2:
            return 0
        after, before = (self.network.split(torch.from_numpy(vector)) for vector in (now, loaded))
        return math.hypot(*(unexplained(before[name], after[name]) for name in self.network.parameters()))

    @property
    def has_stepped(self) -> bool:
        return "step" in self.jumps

    @property
    def has_moved(self) -> bool:
        return not all(moment.equal(self.moments[0].to(moment)) for moment in self.moments)

    def check(self, change: Floats) -> None:
        """Ends the round. Raises Refused if the loop has trained, or returns, other weights than the round's."""
        sizes = [len(part) for part in self._parts()]
        # Clamped or pruned tensors may have so few different values that they repeat by chance.
        loaded, *later = (
            {hash(part.tobytes()) for part in np.split(moment.float().cpu().numpy(), np.cumsum(sizes)[:-1])
             if len(np.unique(abs(part))) > 3}
            for moment in (*self.moments, self._sample()))
        seen = np.fromiter(set().union(*later) - loaded, np.int64)
        # After a dropped sum, the round starts from the same weights again, so a seeded loop repeats its steps.
        since = max(map(self._first_round, loaded), default=self.work.round)
        is_old = any(np.isin(seen, hashes).any() for number, hashes in self.earlier.items() if number < since)
        # In round 0, constraints such as clamping may move the initial weights far.
        has_jumped = self.work.round > 0 and min(self.jumps.values(), default=0) > MAX_JUMP * np.linalg.norm(change)
        if is_old or has_jumped:
            raise Refused(
                f"In round {self.work.round}, your train function has replaced the model's weights, so no update was"
                " sent. Do not reset them, and do not load your checkpoint of an earlier round. That undoes what the"
                " partners have learned together. To keep the optimiser's state, create the optimiser once, outside"
                " the function.", "SCRIPT")
        self.earlier[self.work.round] = np.fromiter({*self.earlier.get(self.work.round, ()), *seen, *loaded}, np.int64)


def unexplained(before: torch.Tensor, after: torch.Tensor) -> float:
    """The length of a tensor's change, apart from clamping it, or from scaling its rows or its columns."""
    before, after = (value.reshape(len(value) if value.dim() > 1 else 1, -1) for value in (before, after))
    guesses = [before.clamp(after.min(), after.max())]
    for dim in (0, 1):
        if before.shape[dim] > 1:
            guesses.append(before * ((after * before).sum(dim, True) / before.square().sum(dim, True)).nan_to_num())
    return min(float((after - guess).norm()) for guess in guesses)


class OptimiserStates:
    """Gives each run its own state of an optimiser that the script keeps. Momentum must not carry one run's private
    gradients into another run."""

    def __init__(self, optimiser: Optimizer, run: str | None) -> None:
        self.initial = self._copied(optimiser.state)
        self.run = run
        self.waiting: dict[str | None, Any] = {}

    def switch(self, optimiser: Optimizer, run: str | None) -> None:
        if run != self.run:
            self.waiting[self.run], self.run = optimiser.state, run
            optimiser.state = self.waiting.pop(run) if run in self.waiting else self._copied(self.initial)

    @staticmethod
    def _copied(state: Any) -> Any:
        return copy.deepcopy(state, {id(parameter): parameter for parameter in state})


STATES: "weakref.WeakKeyDictionary[Optimizer, OptimiserStates]" = weakref.WeakKeyDictionary()


class Masking:
    """Keeps pruned weights at zero under any optimiser, and can sum the gradients of all weights."""

    def __init__(self, parameters: Tensors, masks: Tensors, sums_gradients: bool) -> None:
        self.parameters = parameters
        self.masks = {name: mask for name, mask in masks.items() if name in parameters}
        self.sums_gradients = sums_gradients
        self.gradients: Tensors = {}

    @contextlib.contextmanager
    def hooked(self) -> Iterator[None]:
        with contextlib.ExitStack() as hooks:
            hooks.enter_context(register_optimizer_step_post_hook(self._after_step))
            for name, value in self.parameters.items():
                if value.requires_grad and (self.sums_gradients or name in self.masks):
                    hook = functools.partial(self._on_gradient, name)
                    hooks.enter_context(value.register_hook(hook))  # type: ignore[no-untyped-call]
            yield

    def _on_gradient(self, name: str, gradient: torch.Tensor) -> torch.Tensor:
        """Masking the gradient covers steps without a torch.optim.Optimizer, and keeps its norm true for clipping."""
        if self.sums_gradients:
            dense = gradient.detach().to_dense()
            finite = torch.where(dense.isfinite().all(), dense, 0)  # mixed precision skips a step that overflows
            self.gradients[name] = finite.add_(self.gradients.get(name, 0))
        return gradient * self._mask(name) if name in self.masks and not gradient.is_sparse else gradient

    def _after_step(self, *_: Any) -> None:
        """Momentum from an earlier round moves a weight even without a gradient."""
        for name in self.masks:
            self.parameters[name].data.mul_(self._mask(name))

    def _mask(self, name: str) -> torch.Tensor:
        self.masks[name] = self.masks[name].to(self.parameters[name].device)  # the function may move the model
        return self.masks[name]
