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
import torch
from torch.optim.optimizer import Optimizer, register_optimizer_step_post_hook, register_optimizer_step_pre_hook
from torch.utils.data import Dataset

from coppice._privacy.allowed import Cohort
from coppice._torch.continuity import Continuity, History
from coppice._torch.network import Tensors
from coppice._torch.trainer import Test, TorchTrainer
from coppice._trainer import MIN_SAMPLES, NO_VALUES, Trained, Work
from coppice.refused import Refused
from coppice.table import Table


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
        self.earlier: History = {}
        self.has_trained = self.had_rate_zero = False

    def fork(self) -> "LoopTrainer":
        forked = super().fork()
        forked.earlier, forked.has_trained, forked.had_rate_zero = {}, False, False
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

    def check_idle(self, work: Work, continuity: Continuity) -> None:
        """If the others send zeros, a sum shows one partner's update. So this refuses a loop that cannot train.

        Zero gradients, skipped steps and early stopping only warn. A schedule may begin at rate 0, or pass through it.
        """
        # An optimiser may work on copies of the weights, which shows only in their changes in earlier rounds.
        trains = continuity.rates or (self.has_trained if continuity.has_stepped else continuity.has_gradient)
        has_ended = self.has_trained and self.had_rate_zero and continuity.has_rate_zero
        if work.round > 0 and (has_ended or not trains):
            raise Refused(
                f"Your train function has not changed the weights in round {work.round}, so no update was sent. It must"
                " train the model that it gets, with an optimiser for that model and a learning rate above 0. A trainer"
                " or schedule that has reached its end does nothing, so create a new Trainer in each round.", "SCRIPT")
        self.warn(f"Your train function has not changed the weights in round {work.round}. An update of zeros does not"
                  " help to hide the other partners' updates in the sum.")

    @torch.enable_grad()
    def train_on(self, work: Work) -> Trained:
        self.load(work.parameters)
        model, cohort = self.network.model, self.allowed()
        masking = Masking(self.network.parameters(), self.network.masks(work.mask), work.needs_gradients)
        continuity = Continuity(self.network, work, self.earlier)
        model.zero_grad()
        with (register_optimizer_step_pre_hook(self.before_step), masking.hooked(), continuity.hooked(),
              cohort.watched(), seen_losses() as losses):
            returned = self.loop(model, cohort.view(), **({"round": work.round} if self.takes_round else {}))
        self.check_reads(cohort)
        self.check_precision("Your trainer has converted it: switch that off, as with bf16=False for TRL.")
        delta = self.network.vector()
        delta -= work.parameters
        change = self.network.of_parameters(delta)
        continuity.check(self.warn)
        if not change.any():
            self.check_idle(work, continuity)
        elif np.nan_to_num(delta[~work.mask]).any() or (work.needs_gradients and not masking.gradients):
            self.warn("Your train function trains a copy of the model, or sets weights by hand. Pruning cannot follow"
                      " that, and will cost more accuracy. Train the model that the function gets.")
        self.had_rate_zero = continuity.has_rate_zero
        self.has_trained |= bool(change.any()) and not self.had_rate_zero
        gradients = NO_VALUES
        if work.needs_gradients:
            # Only proportions may count, or one partner's loss scaling or many steps would outvote all others.
            gradients = self.network.joined(masking.gradients) if masking.gradients else delta.copy()
            gradients *= len(work.batches) / (np.linalg.norm(gradients) or 1)
        seen = as_loss(torch.stack(losses).mean()) if losses else None
        return Trained(delta, gradients, as_loss(returned), seen)


@contextlib.contextmanager
def seen_losses() -> Iterator[list[torch.Tensor]]:
    """Collects each number that backward() is called on, without a GradScaler's factor. PyTorch has no hook for it."""
    losses: list[torch.Tensor] = []
    backward: Callable[..., None] = torch.autograd.backward
    scaler: Any = getattr(torch.amp, "GradScaler", torch.cuda.amp.GradScaler)
    scale = scaler.scale

    def scaling(own: Any, outputs: Any) -> Any:
        scaled = scale(own, outputs)
        if isinstance(scaled, torch.Tensor):
            vars(scaled)["unscaled"] = outputs.detach()
        return scaled

    def noting(tensors: Any, *arguments: Any, **options: Any) -> None:
        if isinstance(tensors, torch.Tensor) and tensors.numel() == 1:
            # It stays on the device, so that no step waits for a GPU. A compiled step reuses the original's memory.
            loss = vars(tensors).get("unscaled", tensors).detach().float().reshape(()).clone()
            losses.append(loss.to(losses[0].device) if losses else loss)
        backward(tensors, *arguments, **options)

    torch.autograd.backward, scaler.scale = noting, scaling
    try:
        yield losses
    finally:
        torch.autograd.backward, scaler.scale = backward, scale


def as_loss(returned: Any) -> float | None:
    """A function may return its loss, or anything else."""
    if isinstance(returned, (torch.Tensor, np.floating)) and not returned.ndim:
        returned = returned.item()
    return returned if isinstance(returned, float) and math.isfinite(returned) else None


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
