"""Plays all partners of coppice.simulate in the script's own thread. Its counterpart is ScriptSimulation.java."""

import contextlib
import copy
import gc
import hashlib
import hmac
import io
import os
import shlex
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sized
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch.optim.lr_scheduler import LRScheduler
from torch.optim.optimizer import Optimizer

from coppice._pipe.bridge import Bridge, floats
from coppice._pipe.child import Child, Message, Part
from coppice._pipe.command import as_setting
from coppice._privacy.allowed import AllowedSamples, Cohort, is_hugging_face, picked
from coppice._privacy.randomness import Randomness, drawn, reseed
from coppice._saving import NEEDS_EXAMPLE
from coppice._torch.network import Network, copied
from coppice._torch.trainer import check_samples
from coppice._tracking import Tracker
from coppice._trainer import MIN_SAMPLES, NEEDS_SAMPLES, Floats, Record, Trainer, has_epsilon
from coppice.reading import Reader, SimulatedRun, Traffic
from coppice.refused import Refused, SuspectModel
from coppice.table import Table

MIN_PARTNERS = 3
OWN_FIGURES = ("round", "density", *Traffic._fields)
RESULTS: set[bytes] = set()  # the digests of the weights with which simulations have ended


def divided(data: Any) -> dict[str, Any]:
    """Each partner's data set, by the partner's name."""
    parts = data if is_list_of_data_sets(data) else split(data)
    if len(parts) < MIN_PARTNERS:
        raise Refused(
            f"data= has {len(parts)} data sets; a private run needs at least {MIN_PARTNERS} partners. If these are"
            " inputs and targets, give TensorDataset(inputs, targets).")
    named = {f"partner-{number}": part for number, part in enumerate(parts, 1)}
    for name, part in named.items():
        check_data(part)
        if len(part) < MIN_SAMPLES:
            raise Refused(f"{name} would have only {len(part)} samples; {NEEDS_SAMPLES}.")
    return named


def is_list_of_data_sets(data: Any) -> bool:
    """Tells a list of data sets from a list of samples, which is long, or has only pairs or single values."""
    return isinstance(data, (list, tuple)) and len(data) < MIN_PARTNERS * MIN_SAMPLES and any(
        isinstance(part, Sized) and not isinstance(part, (tuple, str)) and len(part) > 2 for part in data)


def check_data(data: Any) -> None:
    if isinstance(data, Table):
        raise Refused("A simulation has no run with data.columns, so it cannot prepare a Table: give it tensors.")
    check_samples(data)


def split(data: Any) -> list[Any]:
    """Equal random parts, which are the same in each call. They keep the data set's attributes."""
    if isinstance(data, (Mapping, list, tuple)) and len(data) < MIN_PARTNERS * MIN_SAMPLES:
        raise Refused(
            f"data= is a {type(data).__name__} of {len(data)} entries. Give one data set with at least"
            f" {MIN_PARTNERS * MIN_SAMPLES} samples, or a list with one for each partner, such as"
            " TensorDataset(inputs, targets).")
    check_data(data)
    order = np.random.default_rng(0).permutation(len(data))
    parts = [np.sort(part).tolist() for part in np.array_split(order, MIN_PARTNERS)]
    print(f"Your {len(data)} samples are split at random among {MIN_PARTNERS} partners.", flush=True)
    if is_hugging_face(data):
        return [data.select(part) for part in parts]
    if isinstance(data, (torch.Tensor, np.ndarray, list)):
        return [picked(data, part) for part in parts]
    return [AllowedSamples(Cohort(data, part, None)) for part in parts]


def kept_by_script(model: torch.nn.Module) -> list[Any]:
    """The optimisers and schedulers that the script has made for a model."""
    weights = set(model.parameters())
    found = [one for one in gc.get_objects() if issubclass(type(one), (Optimizer, LRScheduler))]
    optimisers = [
        one for one in found
        if any(weights.intersection(group["params"]) for group in vars(one).get("param_groups", []))]
    return optimisers + [
        one for one in found if isinstance(one, LRScheduler) and getattr(one, "optimizer", 0) in optimisers]


class Seeds:
    """Gives each turn of a partner its own random numbers, because the order of the turns differs from run to run.

    A generator's seeds come only from that generator. So one that the script has not seeded stays unpredictable, also
    for a real run that follows.
    """

    def __init__(self, *objects: Any) -> None:
        self.keys = [(generator, drawn(generator)) for generator in Randomness(*objects).generators]

    def begin(self, *turn: object) -> None:
        for generator, key in self.keys:
            reseed(generator, hmac.digest(key, repr(turn).encode(), "sha256"))


class Partner:
    """Has its own copy of the model, and its own state of the script's optimisers and schedulers."""

    def __init__(self, model: torch.nn.Module, kept: list[Any], trainer_of: Callable[..., Trainer]) -> None:
        memo: dict[int, Any] = {}
        own = copied(model, memo)
        memo |= {id(one): one for one in kept}
        self.states = [(one, copy.deepcopy(vars(one), memo)) for one in kept]
        with contextlib.redirect_stdout(io.StringIO()):  # the original model has had the same warnings
            self.bridge = Bridge(trainer_of(own))
        self.usable: list[int] = []  # only in a private run without noise

    def answer(self, call: Record, arrays: list[Part]) -> Message:
        if call["type"] == "train" and self.usable:  # Java draws them secretly, and must have no way to seed that
            places = torch.randint(len(self.usable), np.shape(call["batches"]), device="cpu")
            call = call | {"batches": np.take(self.usable, places.numpy()).tolist()}
        with contextlib.ExitStack() as restore:
            for one, state in self.states:
                restore.callback(setattr, one, "__dict__", vars(one))
                one.__dict__ = state
            reply, arrays = self.bridge.answer(call, arrays)
        self.usable = reply.get("usable", self.usable)
        return reply, arrays


@contextlib.contextmanager
def untrained(network: Network) -> Iterator[None]:
    """Refuses any gradient for the script's own model. What a partner trains there is missing in its update."""
    refusals = []

    def refuse(_: torch.Tensor) -> None:
        refusals.append(Refused(
            "Your function computes with the script's own model, or a part of it. In a simulation, each partner has a"
            " copy, so use only the model that the function gets as its first argument.", "SCRIPT"))
        raise refusals[-1]

    with contextlib.ExitStack() as hooks:
        for value in network.parameters().values():
            if value.requires_grad:
                hooks.enter_context(value.register_hook(refuse))  # type: ignore[no-untyped-call]
        try:
            yield
        finally:
            if refusals:  # even if the function has caught it, as loops do that skip a failing batch
                raise refusals[0]


@contextlib.contextmanager
def private_directory(given: str | os.PathLike[str] | None) -> Iterator[Path]:
    """A new directory that only this user can read. In the end, it has only the evidence and the services' log."""
    try:
        if given is None:
            Path("coppice-data").mkdir(exist_ok=True)
            directory = Path(tempfile.mkdtemp(prefix=time.strftime("simulation-%Y%m%d-%H%M%S-"), dir="coppice-data"))
        else:
            (directory := Path(given)).mkdir(0o700, parents=True)
    except OSError as e:
        raise Refused(f"Cannot create {e.filename} ({e.strerror}): give a new path as directory=.") from None
    directory = directory.resolve()
    try:
        yield directory
    except BaseException as e:
        if str(directory) not in str(e):  # an error that names the directory needs its files
            shutil.rmtree(directory, ignore_errors=True)
        raise
    finally:
        shutil.rmtree(directory / "work", ignore_errors=True)
        (directory / "network.npz").unlink(missing_ok=True)
        for path in directory.rglob("*"):
            path.chmod(0o700 if path.is_dir() else 0o600)


def example_of(data: Any) -> torch.Tensor:
    """A batch with the shape of a data set's inputs."""
    sample = data[0]
    first = sample[0] if isinstance(sample, (list, tuple)) else sample
    if not isinstance(first, (torch.Tensor, np.ndarray)):
        raise Refused(NEEDS_EXAMPLE)
    return torch.zeros(1, *first.shape)


class Simulation:
    """One call of coppice.simulate. The operator tests with the script's own model."""

    def __init__(
            self, model: torch.nn.Module, partners: dict[str, Partner], tester: Trainer | None, has_own_loop: bool,
            tracker: Tracker,
    ) -> None:
        self.tracker = tracker
        self.network = Network(model)
        self.partners = partners
        self.has_own_loop = has_own_loop
        self.operator = tester and Bridge(tester)
        self.seeds = Seeds(tester, *(partner.bridge.trainer for partner in partners.values()))
        self.rounds: dict[int, Record] = {}
        self.run: Record = {}
        self.weights: Floats | None = None

    def play(self, directory: Path, settings: Mapping[str, Any], **options: float | str | None) -> SimulatedRun:
        """The directory has the initial weights. After any failure, the model has them again."""
        first = next(iter(self.partners.values())).bridge.trainer
        before = self.network.vector()
        evidence = directory / "evidence"
        if hashlib.sha256(before.data).digest() in RESULTS:
            print("Your model has the weights of an earlier simulation, so this one continues from them. To compare"
                  " settings, build a new model for each call.", flush=True)
        print(f"Starting a host and {len(self.partners)} partners on this machine.", flush=True)
        try:
            with self.tracker, Child(
                    "simulate", directory=directory, partners=list(self.partners), tests=self.operator is not None,
                    ownLoop=self.has_own_loop, buffers=list(first.buffers), **self.tracker.options,
                    settings={key: as_setting(value) for key, value in settings.items()},
                    **{name: str(value) for name, value in options.items() if value is not None}) as child:
                # PyTorch's first optimiser imports modules for seconds, so create one while Java starts.
                Optimizer([torch.zeros(1)], {})
                for message in self.tracker.others(child):
                    self._take(child, evidence, *message)
        except BaseException:
            with contextlib.suppress(Refused):  # the failure may be that the script has changed the network
                self.network.load(before)
            raise
        finally:
            self.seeds.begin("the rest of the script")
        assert self.weights is not None
        self.network.load(self.weights)
        RESULTS.add(hashlib.sha256(self.network.vector().data).digest())
        if has_epsilon(self.run["definition"]):
            print("No seed fixes the noise of differential privacy, so each call gives other weights.", flush=True)
        print(f"To audit it: coppice audit verify --bundle {shlex.quote(os.path.relpath(evidence))}", flush=True)
        traffic = Traffic(self.run["sent"], self.run["received"])
        self.rounds.setdefault(self.run["definition"]["rounds"] - 1, {}).update(traffic._asdict())
        return SimulatedRun(Reader(evidence), self.run["definition"], self.run["odds"], self.rounds, traffic)

    def _take(self, child: Child, evidence: Path, fields: Record, arrays: list[Part]) -> None:
        match fields["type"]:
            case "run":
                self.run = fields
            case "weights":
                self.weights = floats(arrays[0])
            case "suspect":
                raise SuspectModel(f'{fields["text"]} To test them, call coppice.open("{evidence}").load(model).')
            case _:
                reply, arrays = self._answer(fields, arrays)
                self._note(fields, reply)
                child.send({"type": "reply", **reply}, *arrays)

    def _answer(self, call: Record, arrays: list[Part]) -> Message:
        """Nobody else waits for these partners, so an error ends the simulation at once."""
        who = self.partners.get(call["to"], self.operator)
        if call["type"] == "score" and self.operator and call["to"] == next(iter(self.partners)):
            who = self.operator  # only it has test=, and one partner's doubt is enough
        assert who
        self.seeds.begin(call["to"], call["type"], call.get("round"))
        try:
            with contextlib.nullcontext() if who is self.operator else untrained(self.network):
                return who.answer(call, arrays)
        except Refused as e:
            raise Refused(f"{call['to']}: {e}", e.reason) from None
        except Exception:
            print(f"Your code fails for {call['to']}.", flush=True)
            raise

    def _note(self, call: Record, reply: Record) -> None:
        """When a partner begins a round, its traffic includes all of the round before."""
        if call["type"] == "train" and call["to"] == next(iter(self.partners)):
            self.rounds.setdefault(call["round"] - 1, {}).update(sent=call["sent"], received=call["received"])
            self.tracker.note_loss(call, reply)
        elif call["type"] == "test":
            scores = {f"test_{name}" if name in OWN_FIGURES else name: value for name, value in reply["named"].items()}
            self.rounds.setdefault(call["round"], {}).update(scores, density=call["density"])
            self.tracker.note_scores(call["run"], call["round"], reply["named"])
