"""Federated learning with your own PyTorch network, through the invitation that you have from an operator."""

import os
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import numpy as np

from coppice.agent import Agent
from coppice.evaluation import Evaluator, check
from coppice.flower import FlowerTrainer, NumPyClient
from coppice.partner import Invitation, Partner
from coppice.reading import open_run
from coppice.records import Arrays
from coppice.refused import Refused
from coppice.relay import Log
from coppice.rules import faults
from coppice.run import Run, await_runs, is_finished
from coppice.trainer import Trainer

if TYPE_CHECKING:
    import torch
    from torch.utils.data import Dataset

__all__ = ["Refused", "evaluate", "join", "open", "save"]

open = open_run


def join(
        invitation: str | os.PathLike[str],
        *,
        model: "torch.nn.Module | None" = None,
        data: "Dataset[Any] | None" = None,
        loss: "Callable[[Any, Any], torch.Tensor] | None" = None,
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None" = None,
        device: "str | torch.device | None" = None,
        test: "Dataset[Any] | None" = None,
        client: "NumPyClient | None" = None,
        run: str | None = None,
        open_runs: bool = False,
        directory: str | os.PathLike[str] | None = None,
        proxy: str | None = None,
) -> Arrays | None:
    """Trains a network together with others, on your own data. Returns when the run is finished.

    Then the model has the trained weights. For a client, they are returned. If your script is stopped, start it again:
    it resumes the run.

    invitation -- the file that you have from the operator
    model      -- any network; frozen parameters stay as they are, and do not travel
    data       -- your samples, as pairs of input and target
    loss       -- loss(outputs, targets) is what training minimises, as a mean over the batch
    step       -- instead of loss, for other data than pairs: step(model, batch) gives the loss of a batch
    device     -- where to train, such as "cuda"; by default, where the model is
    test       -- samples to test the model on, if the run asks its agents to
    client     -- instead of all these: what you have written for Flower's NumPyClient
    run        -- a run's id; without it, the oldest run that is not finished, or else the next one
    open_runs  -- also takes part in runs that are not private; there, everybody can read your updates
    directory  -- keeps your key and your answers; by default, your name in the invitation
    proxy      -- such as http://user:password@proxy:3128; later starts remember it; "" for that of HTTPS_PROXY
    """
    trainer = _trainer(model, data, loss, step, device, test, client)
    partner = Partner(Invitation.read(invitation), directory)
    try:
        log = partner.connect(proxy)
        known = partner.meet(log)
        partner.consent(known)
        chosen = _choose(log, run, partner, known, trainer, open_runs)
        return trainer.finish(Agent(log, chosen, partner, known, trainer).take_part().active())
    except KeyboardInterrupt:
        raise Refused("Stopped. Start the same script again to continue.") from None
    finally:
        partner.close()


def evaluate(
        directory: str | os.PathLike[str],
        *,
        model: "torch.nn.Module | None" = None,
        data: "Dataset[Any] | None" = None,
        loss: "Callable[[Any, Any], torch.Tensor] | None" = None,
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None" = None,
        device: "str | torch.device | None" = None,
        client: "NumPyClient | None" = None,
        run: str | None = None,
) -> Arrays | None:
    """For the operator: tests the models of a run on your own data, until the run is finished.

    All who follow the run see the figures. In the end, the model has the trained weights. If your script is stopped,
    start it again: it tests no model twice.

    directory -- that of 'coppice host', such as coalition
    model     -- the same network as that of the partners
    data      -- your test data, as pairs of input and target
    run       -- a run's id; without it, the newest run

    The others are those of coppice.join.
    """
    trainer = _trainer(model, data, loss, step, device, data, client)
    opened = open_run(directory, run)
    check(opened, trainer)
    try:
        return trainer.finish(Evaluator(opened, trainer).follow().active())
    except KeyboardInterrupt:
        raise Refused("Stopped. Start the same script again to continue.") from None


def _trainer(
        model: "torch.nn.Module | None", data: "Dataset[Any] | None",
        loss: "Callable[[Any, Any], torch.Tensor] | None",
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None", device: "str | torch.device | None",
        test: "Dataset[Any] | None", client: "NumPyClient | None",
) -> Trainer:
    if client is not None:
        return FlowerTrainer(client)
    if model is None or data is None or not (loss or step):
        raise Refused("Give model, data and loss, or a client.")
    from coppice.training import TorchTrainer

    return TorchTrainer(model, data, loss, device, test, step)


def _choose(
        log: Log, wanted: str | None, partner: Partner, known: dict[str, bytes], trainer: Trainer, open_runs: bool,
) -> Run:
    """Waits for a run to take part in. Says why it takes no part in others."""
    print(f"Waiting for {f'run {wanted}' if wanted else 'a run'}.", flush=True)
    for run in await_runs(log):
        if run.id != wanted and (wanted or is_finished(log, run)):
            continue
        fault, reason = next(faults(run, partner.name, known, trainer, open_runs), (None, "NETWORK"))
        fault = fault or trainer.arrange(run.definition["model"]["tensors"])
        if not fault:
            if not run.is_private:
                print(f"Run {run.id} is open: everybody can read your updates.", flush=True)
            return run
        partner.explain(log, run, reason)
        refusal = f"You cannot take part in run {run.id}: {fault}."
        if wanted:
            raise Refused(refusal)
        print(refusal, flush=True)
    raise AssertionError("runs never end")


def save(model: "torch.nn.Module | Arrays", file: str | os.PathLike[str]) -> None:
    """Writes the weights of a network, such as net.npz. The operator defines a run with them.

    A client of Flower has them in get_parameters({}).
    """
    if isinstance(model, list):
        np.savez(file, *(np.asarray(array, np.float32) for array in model))
    else:
        from coppice.training import Network

        network = Network(model)
        shapes = network.shapes()
        arrays: dict[str, Any] = {
            name: array.reshape(shapes[name]) for name, array in zip(shapes, network.arrays(), strict=True)}
        np.savez(file, **arrays)
