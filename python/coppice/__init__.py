"""Federated learning with your own PyTorch network, through the invitation that you have from an operator."""

import contextlib
import os
from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

import numpy as np

from coppice.bridge import Bridge
from coppice.child import Child
from coppice.flower import WRAP, Config, FlowerTrainer, NumPyClient
from coppice.flower_app import AppTrainer, ClientApp, as_numpy, is_app
from coppice.reading import open_run
from coppice.refused import Refused, SuspectModel
from coppice.table import Table
from coppice.trainer import MIN_SAMPLES, NEEDS_SAMPLES, Arrays, Trainer

if TYPE_CHECKING:
    import torch
    from torch.utils.data import Dataset

    from coppice.training import Test

__all__ = ["Refused", "SuspectModel", "Table", "evaluate", "join", "open", "save"]

open = open_run


def join(
        invitation: str | os.PathLike[str],
        *,
        model: "torch.nn.Module | None" = None,
        data: "Dataset[Any] | Table | None" = None,
        train: Callable[..., Any] | None = None,
        loss: "Callable[[Any, Any], torch.Tensor] | None" = None,
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None" = None,
        device: "str | torch.device | None" = None,
        test: "Dataset[Any] | Table | Test | None" = None,
        client: "NumPyClient | ClientApp | None" = None,
        run_config: Config | None = None,
        node_config: Config | None = None,
        run: str | None = None,
        open_runs: bool = False,
        max_epsilon: float | str | None = None,
        keeper: bool | None = None,
        quorum: int | str | None = None,
        directory: str | os.PathLike[str] | None = None,
        proxy: str | None = None,
) -> Arrays | None:
    """Trains a network together with others, on your own data. Takes part in all runs that fit the network.

    Returns when a run is finished, and no other one needs you. Then the model has the weights of the run that finished
    first. For a client, they are returned as a list of NumPy arrays, in the order of the operator's file. If your
    script is stopped, start it again: it resumes all runs.

    invitation -- the file that you have from the operator
    model      -- any network; frozen parameters do not travel, and must equal the operator's
    data       -- your samples: a data set with a length and samples by index, or a coppice.Table
    train      -- your training loop. Each round calls train(model, data) with the samples that the run may use, so
                  build your loader from that argument. A parameter named round gets the round's number, from 0. If
                  the function returns a float, that is shown as its loss. It rules out differential privacy
    loss       -- instead of train, lets Coppice train with plain SGD on pairs of input and target;
                  loss(outputs, targets) is the mean over a batch
    step       -- instead of loss, for other data than pairs: step(model, batch) gives the loss of a batch
    device     -- where to train, such as "cuda"; by default, where the model is
    test       -- test(model) returns named numbers, such as {"dice": 0.8}; with loss or step, it may be a data set
                  instead. The scores are printed. In private runs, they never leave this machine
    client     -- instead of all these: your ClientApp or NumPyClient of Flower
    run_config -- for a ClientApp: values that differ from those in its pyproject.toml
    node_config -- for a ClientApp, such as {"partition-id": 0, "num-partitions": 3}
    run        -- the id of the run whose weights you want
    open_runs  -- also takes part in runs that are not private; there, everybody can read your updates
    max_epsilon -- how much all runs with differential privacy together may reveal about one sample, such as 8, "none"
                  or "8 always" (then you stay away from other runs); later starts remember it; by default, you
                  are asked
    keeper     -- False runs no keeper in new runs. That saves traffic, but you rely on the other keepers; later starts
                  remember it
    quorum     -- accepts runs without noise that continue with only so many partners, although others may then learn
                  your update; "all" takes that back; later starts remember it; by default, you are asked
    directory  -- keeps your key and your answers; by default, your name in the invitation
    proxy      -- such as http://user:password@proxy:3128; later starts remember it; "" for that of HTTPS_PROXY

    Raises Refused if the arguments or the invitation are unusable, you have too few samples, the relay turns you away,
    or you cannot take part in the run that you want. Ctrl-C raises it, too. "except Exception" does not catch it.

    Raises SuspectModel, a kind of Refused, after a run whose mean update was far longer than your own. The model then
    has the weights that it had before this call.
    """
    trainer = _trainer(model, data, loss, step, device, test, client, run_config, node_config, train)
    takes_few = open_runs or max_epsilon is not None  # differential privacy must not tell 49 samples from 50
    if fault := trainer.rehearse():
        raise Refused(f"You cannot take part: {fault}.")
    if not takes_few and trainer.samples is not None and trainer.samples < MIN_SAMPLES:  # before others wait
        raise Refused(f"You cannot take part: you can use only {trainer.samples} samples; {NEEDS_SAMPLES}.")
    with _restored_if_suspect(model):
        return Bridge(trainer).serve(Child(
            "join", invitation=invitation, directory=directory or None, run=run, openRuns=bool(open_runs),
            ownLoop=train is not None, buffers=list(trainer.buffers),
            keeper=None if keeper is None else str(bool(keeper)), quorum=None if quorum is None else str(quorum),
            maxEpsilon=None if max_epsilon is None else str(max_epsilon), proxy="none" if proxy == "" else proxy))


@contextlib.contextmanager
def _restored_if_suspect(model: "torch.nn.Module | None") -> Iterator[None]:
    """Each round loads the run's weights into the model, so a script that catches the error could still save them."""
    if model is None:
        yield
        return
    from coppice.network import Network

    network = Network(model)
    before = network.vector()
    try:
        yield
    except SuspectModel:
        network.load(before)
        raise


def evaluate(
        directory: str | os.PathLike[str],
        *,
        model: "torch.nn.Module | None" = None,
        data: "Dataset[Any] | Table | None" = None,
        loss: "Callable[[Any, Any], torch.Tensor] | None" = None,
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None" = None,
        device: "str | torch.device | None" = None,
        test: "Test | None" = None,
        client: "NumPyClient | ClientApp | None" = None,
        run_config: Config | None = None,
        node_config: Config | None = None,
        run: str | None = None,
) -> Arrays | None:
    """For the operator: tests the models of a run on your own data, until the run is finished.

    All who follow the run see the figures. In the end, the model has the trained weights. If your script is stopped,
    start it again: it tests no model twice.

    directory -- that of 'coppice host', such as coalition
    model     -- the same network as that of the partners
    data      -- your test data, as pairs of input and target
    test      -- instead of data and loss: test(model) returns named numbers, which are printed. If "loss" and "samples"
                 are among them, these two and "accuracy" are published, too
    run       -- a run's id; without it, the newest run

    The others are those of coppice.join.

    Raises Refused if the arguments are unusable, the directory has no such run, or your network does not fit the run.
    Ctrl-C raises it, too.
    """
    trainer: Trainer
    if test is None:
        trainer = _trainer(model, data, loss, step, device, data, client, run_config, node_config)
    elif model is None or any(given is not None for given in (data, loss, step, client)):
        raise Refused("test= needs model=, and replaces data, loss, step and client: leave those out.")
    else:
        from coppice.training import TorchTrainer

        trainer = TorchTrainer(model, None, None, device, test)
    return Bridge(trainer).serve(Child("evaluate", directory=directory, run=run))


def _trainer(
        model: "torch.nn.Module | None", data: "Dataset[Any] | Table | None",
        loss: "Callable[[Any, Any], torch.Tensor] | None",
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None", device: "str | torch.device | None",
        test: "Dataset[Any] | Table | Test | None", client: Any, run_config: Config | None, node_config: Config | None,
        train: Callable[..., Any] | None = None,
) -> Trainer:
    if train is not None and any(given is not None for given in (loss, step, client)):
        raise Refused("train= replaces loss, step and client: leave those out.")
    if model is not None and not hasattr(model, "state_dict"):
        raise Refused(f"model= takes a torch.nn.Module, not a {type(model).__name__}: {WRAP}.")
    if is_app(client):
        return AppTrainer(client, model, run_config or {}, node_config or {})
    if run_config or node_config:
        raise Refused("Only a ClientApp of Flower reads run_config and node_config: leave them out.")
    if client is not None:
        return FlowerTrainer(client)
    if model is None or data is None or not (train or loss or step):
        raise Refused("Give model, data, and train or loss; or give a client.")
    from coppice.own_loop import LoopTrainer
    from coppice.training import TorchTrainer

    if train:
        return LoopTrainer(model, data, train, device, test)
    return TorchTrainer(model, data, loss, device, test, step)


def save(model: "torch.nn.Module | Mapping[str, Any] | Arrays", file: str | os.PathLike[str]) -> None:
    """Writes the weights of a network, such as net.npz. The operator defines a run with them.

    The file is compressed, so the zeros of a pruned network take little space.

    Of frozen tensors, only names and digests are written. With them, partners check that they hold the same values.
    A module's embedding tables are marked, so that no run prunes them. A state_dict does not show which they are.

    A client of Flower has them in get_parameters({}). For a ClientApp, give its state_dict or ArrayRecord.

    Raises Refused for any other kind of model, and OSError if the file cannot be written.
    """
    if isinstance(model, list):
        np.savez_compressed(file, *(np.asarray(array, np.float32) for array in model))
    elif isinstance(model, Mapping):
        named: dict[str, Any] = {
            f"arr_{name}" if name.isdigit() else name: as_numpy(value).astype(np.float32)
            for name, value in model.items()}
        np.savez_compressed(file, **named)
    elif not hasattr(model, "state_dict"):
        raise Refused(f"A {type(model).__name__} is not a torch.nn.Module: give its weights as a list of arrays.")
    else:
        from coppice.network import Network

        network = Network(model)
        vector = network.vector()
        arrays: dict[str, Any] = {
            name: vector[network.slices[name]].reshape(shape) for name, shape in network.shapes().items()}
        for name, digest in network.digests().items():
            arrays[f"frozen:{name}"] = np.frombuffer(bytes.fromhex(digest), np.uint8)  # as WeightsFile.java reads it
        arrays |= {f"embedding:{name}": np.ones(1, np.uint8) for name in network.embeddings()}
        np.savez_compressed(file, **arrays)
