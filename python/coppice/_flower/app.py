"""Runs a ClientApp of Flower. It gets the messages that Flower's FedAvg would send."""

import copy
import importlib
import math
import re
import secrets
import sys
import time
from collections import OrderedDict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import numpy.typing as npt

from coppice._flower.client import ClientTrainer, Config, ReplyError, trial_weights
from coppice._trainer import SUFFIXES, Arrays, Floats, Judged, Record, Tested
from coppice.refused import Refused

if TYPE_CHECKING:
    import torch

ClientApp = Callable[[Any, Any], Any]

SERVER_NODE = 1  # the id of Flower's SuperLink


def is_app(client: Any) -> bool:
    return any(kind.__name__ == "ClientApp" for kind in type(client).__mro__)


def as_numpy(value: Any) -> npt.NDArray[Any]:
    """A copy of an array of PyTorch, Flower or NumPy."""
    value = value.detach().cpu() if hasattr(value, "detach") else value
    return np.array(value.numpy() if hasattr(value, "numpy") else value)


class Settings(dict[str, Any]):
    """Says which argument of coppice.join lacks a value."""

    argument = ""

    def __missing__(self, key: str) -> Any:
        raise MissingError(f'Your app reads "{key}": give {self.argument}={{"{key}": ...}}.')


class MissingError(KeyError):
    """An app may catch it. If it does not, no run can work."""


class AppTrainer(ClientTrainer):
    """Each run has a context of its own. The model is optional: it has the exact names of the arrays."""

    def __init__(
            self, app: ClientApp, model: "torch.nn.Module | None", run_config: Config, node_config: Config) -> None:
        self.app = app
        self.flower: Any = importlib.import_module("flwr.app")
        self.has_client_fn = bool(getattr(app, "_call", None))
        if not self._handles("train"):
            raise Refused("Your ClientApp cannot train: give it a function with @app.train().")
        self.model = model
        self.state = {} if model is None else model.state_dict()
        self.names = list(self.state)
        super().__init__([as_numpy(value) for value in self.state.values()])
        self.configs = {
            "run_config": dict(flat(project_config(app))) | dict(flat(run_config)), "node_config": node_config}
        self.node = secrets.randbits(63)
        self.context = self._new_context()
        self.round = 0

    def _handles(self, kind: str) -> bool:
        registered = getattr(self.app, "_registered_funcs", None)
        return self.has_client_fn or registered is None or f"{kind}.default" in registered

    def _new_context(self) -> Any:
        configs = {argument: Settings(values) for argument, values in self.configs.items()}
        for argument, settings in configs.items():
            settings.argument = argument
        return self.flower.Context(
            run_id=secrets.randbits(63), node_id=self.node, state=self.flower.RecordDict(), **configs)

    def fork(self) -> "AppTrainer":
        forked = copy.copy(self)
        forked.context = self._new_context()
        return forked

    def rehearse(self) -> str | None:
        fault = super().rehearse()
        self.context = self._new_context()
        if fault and "state_dict" in fault and not self.state:
            return f"{fault}; if the run has your network, give that as model=, too"
        return fault

    def arrange(self, tensors: list[Record]) -> str | None:
        self.names = [self._name(tensor) for tensor in tensors]
        if self.model is None:
            self.example = [trial_weights(tensor["shape"]) for tensor in tensors]
            return None
        if all(name.isdigit() for name in self.names) and len(self.names) == len(self.state):
            self.names = list(self.state)
        for name, tensor in zip(self.names, tensors, strict=True):
            own = self.state.get(name)
            if own is None or tensor["shape"] not in (list(own.shape), [own.numel()]):
                return f"your model has no {name} of {tensor['shape']}"
        for name, value in self.model.named_parameters():
            if value.requires_grad and name not in self.names:
                return f"its network has no {name}"
        self.example = [as_numpy(self.state[name]) for name in self.names]
        return None

    def _name(self, tensor: Record) -> str:
        """A definition does not tell the weight of a layer from a parameter with that layer's name."""
        layer = str(tensor["layer"])
        if re.fullmatch(r"arr_\d+", layer):
            return layer.removeprefix("arr_")
        is_whole = layer in self.state if self.state else tensor["role"] == "WEIGHT" and re.fullmatch(
            r"(\w+_)?(weight|bias)(_[ih][hr]\w*)?|num_batches_tracked", layer.rpartition(".")[2])
        return layer if is_whole else f"{layer}.{SUFFIXES[tensor['role']]}"

    def _named(self, arrays: Arrays) -> dict[str, npt.NDArray[Any]]:
        """A model takes the arrays, and adds those that do not travel."""
        named = dict(zip(self.names, arrays, strict=True))
        if not self.state:
            return named
        for name, array in named.items():
            self.state[name].copy_(self.state[name].new_tensor(array))
        return {name: as_numpy(value) for name, value in self.state.items()}

    def _send(self, kind: str, named: dict[str, npt.NDArray[Any]], config: Config) -> tuple[Any, int, Config]:
        """Returns the reply's content, its number of samples, and its figures."""
        flower, prefix = self.flower, "fitins" if kind == "train" else "evaluateins"
        keys = (f"{prefix}.parameters", f"{prefix}.config") if self.has_client_fn else ("arrays", "config")
        content = flower.RecordDict({
            keys[0]: flower.ArrayRecord(OrderedDict((name, flower.Array(array)) for name, array in named.items())),
            keys[1]: flower.ConfigRecord({**self.configs["run_config"], **config, "server-round": self.round})})
        # Without metadata, a Message asks for the identity of a task, which only Flower's own runtime sets.
        metadata = flower.Metadata(
            run_id=self.context.run_id, message_id="", src_node_id=SERVER_NODE, dst_node_id=self.node,
            reply_to_message_id="", group_id=str(self.round), created_at=time.time(), ttl=flower.DEFAULT_TTL,
            message_type=kind)
        try:
            reply = self.app(flower.Message(content=content, metadata=metadata), self.context)
        except MissingError as e:
            raise Refused(e.args[0], "DATA") from None
        if not isinstance(reply, flower.Message):
            raise ReplyError(f"@app.{kind}() must return a Message")
        if reply.has_error():
            raise ReplyError(reply.error.reason)
        records = [*reply.content.config_records.values(), *reply.content.metric_records.values()]
        figures = {name: value for found in records for name, value in found.items() if isinstance(value, (int, float))}
        samples = figures.get("num-examples", figures.get("num_examples"))
        if samples is None:
            raise ReplyError('its reply must have a MetricRecord with "num-examples"')
        return reply.content, int(samples), figures

    def fit(self, arrays: Arrays, config: Config) -> tuple[Arrays, int, Config]:
        self.round = config["server_round"]
        sent = self._named(arrays)
        content, samples, figures = self._send("train", sent, config)
        if len(content.array_records) != 1:
            raise ReplyError("its reply must have exactly one ArrayRecord")
        found = {name: array.numpy() for record in content.array_records.values() for name, array in record.items()}
        if len(found) == len(sent) and any(all(name.isdigit() for name in names) for names in (found, sent)):
            found = dict(zip(sent, found.values(), strict=True))  # a list has only its order
        # A definition may lack counters, but nothing that learns.
        extra = [name for name, array in found.items() if name not in sent and array.dtype.kind == "f"]
        if differing := extra + [name for name in self.names if name not in found]:
            raise ReplyError(f"it must return the arrays that it gets, but {differing[0]} is only in one of them")
        return [found[name] for name in self.names], samples, {"train_loss": figure(figures, "loss")}

    def test(self, parameters: Floats) -> Tested | None:
        if not self._handles("evaluate"):
            return None
        _, samples, figures = self._send("evaluate", self._named(self.arrays(parameters)), {})
        loss, accuracy = figure(figures, "loss", math.nan), figure(figures, "acc|accuracy", math.nan)
        return Tested(samples, loss, Judged(accuracy)) if samples else None

    def finish(self, parameters: Floats) -> Arrays:
        return list(self._named(self.arrays(parameters)).values())


def figure(figures: Config, ending: str, otherwise: float | None = None) -> Any:
    """Apps name their figures freely, such as eval_loss or val_accuracy. The plainest name counts."""
    names = [name for name in figures if re.search(f"({ending})$", name)]
    return float(figures[min(names, key=len)]) if names else otherwise


def project_config(app: ClientApp) -> Config:
    """The defaults in the nearest pyproject.toml of Flower above the app's module, or in the working directory."""
    toml = importlib.import_module("tomllib" if sys.version_info >= (3, 11) else "tomli")  # Flower brings the second
    modules = [vars(module) for module in list(sys.modules.values()) if type(module) is type(sys)]
    files = [
        Path(names["__file__"]).resolve() for names in reversed(modules)
        if names.get("__file__") and any(value is app for value in names.values())]
    for directory in [*(parent for file in files for parent in file.parents), Path.cwd()]:
        path = directory / "pyproject.toml"
        if path.is_file() and (flower := toml.loads(path.read_text("utf-8")).get("tool", {}).get("flwr")):
            print(f"Your app has the run_config of {path}.", flush=True)
            return dict(flower.get("app", {}).get("config", {}))
    return {}


def flat(config: Config, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Flower joins the names of nested tables with dots."""
    for name, value in config.items():
        yield from flat(value, f"{prefix}{name}.") if isinstance(value, dict) else [(prefix + name, value)]
