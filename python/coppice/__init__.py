"""Federated learning with your own PyTorch network, through the invitation that you have from an operator."""

import contextlib
import functools
import hashlib
import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from coppice._flower.app import AppTrainer, ClientApp, is_app
from coppice._flower.client import WRAP, Config, FlowerTrainer, NumPyClient
from coppice._operator import start
from coppice._pipe.bridge import Bridge
from coppice._pipe.child import Child
from coppice._saving import compact, load_compact, save
from coppice._tracking import OnRound, Round, Tracker, is_tested_by_operator, is_tested_by_partner
from coppice._trainer import MIN_SAMPLES, NEEDS_SAMPLES, Arrays, Trainer
from coppice.reading import SimulatedRun, open_run
from coppice.refused import Refused, SuspectModel
from coppice.table import Table

if TYPE_CHECKING:
    import torch
    from torch.utils.data import Dataset

    from coppice._torch.trainer import Test

__all__ = [
    "Refused", "Round", "SuspectModel", "Table", "compact", "evaluate", "join", "load_compact", "open", "save",
    "simulate", "start"]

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
        noise: Literal["required", "optional"] | None = None,
        one_per_person: bool = False,
        trust_operator: bool | None = None,
        max_epsilon: float | str | None = None,
        keeper: bool | None = None,
        quorum: int | str | None = None,
        directory: str | os.PathLike[str] | None = None,
        proxy: str | None = None,
        on_round: OnRound | None = None,
        own_figures: bool = False,
) -> Arrays | None:
    """Trains a network together with others, on your own data. Takes part in all runs that fit the network.

    Returns when a run is finished, and no other one needs you. Then the model has the weights of the run that finished
    first. If your script is stopped, start it again: it resumes all runs.

    Args:
        invitation: The file that you have from the operator.
        model: Any network. Frozen parameters are not sent, and must equal the operator's.
        data: Your samples: a data set with a length and samples by index, or a coppice.Table.
        train: Your training loop. Each round calls train(model, data) with the samples that the run may use, so build
            your loader from that argument. A parameter named round gets the round's number, from 0. If the function
            returns a float, that is shown as its loss. It rules out differential privacy.
        loss: Instead of train, lets Coppice train with plain SGD on pairs of input and target. loss(outputs, targets)
            is the mean over a batch.
        step: Instead of loss, for other data than pairs. step(model, batch) gives the loss of a batch.
        device: Where to train, such as "cuda". By default, the model stays where it is.
        test: test(model) returns named numbers, such as {"dice": 0.8}. With loss or step, it may be a data set
            instead. The scores are printed. In private runs, they never leave this machine.
        client: Instead of all these, your ClientApp or NumPyClient of Flower. It rules out differential privacy.
        run_config: For a ClientApp, values that differ from those in its pyproject.toml.
        node_config: For a ClientApp, such as {"partition-id": 0, "num-partitions": 3}.
        run: The id of the run whose weights you want.
        open_runs: Also takes part in runs that are not private. There, everybody can read your updates. Never use
            the same data in open and private runs, because that can expose the other partners, too.
        noise: Whether runs need differential privacy. Without it, sums can reveal samples. Later starts remember it,
            but "optional" only for this script. By default, you are asked.
        one_per_person: Confirms that each sample is from a different person, or from nobody. Runs with differential
            privacy need that. Later starts remember it for this script. By default, you are asked.
        trust_operator: Lets the operator choose settings without asking you. Without noise, crafted ones can show
            whole samples. Later starts remember it, also those of 'coppice join'. By default, you are asked.
        max_epsilon: How much all runs with differential privacy together may reveal about one person; by default 8.
            "8 always" also requires noise. "none" sets no limit, and makes noise optional. Later starts remember it.
        keeper: False runs no keeper in new runs. That saves traffic, but you rely on the other keepers. Later starts
            remember it.
        quorum: Accepts runs without noise that continue with only so many partners, although others may then learn
            your update. "all" takes that back. Later starts remember it. By default, you are asked.
        directory: Keeps your key and your answers. By default, it is your name in the invitation.
        proxy: Such as http://user:password@proxy:3128, or "" for that of HTTPS_PROXY. Later starts remember it.
        on_round: Gets a coppice.Round with each round's figures, as for a tracker. It is called in another thread, so
            it must not use the model.
        own_figures: Also gives on_round your training loss and the scores of test=. They can reveal something about
            your data, so by default it gets only figures that all partners see.

    Returns:
        For a client, the weights as a list of NumPy arrays, in the order of the operator's file. Otherwise None.

    Raises:
        Refused: If the arguments or the invitation are unusable, you have too few samples, the relay turns you away,
            or you cannot take part in the run that you want.
        SuspectModel: A kind of Refused, if the model is no better than guessing, if it scores far worse on your
            samples than the run's first one, or if a mean update was far longer than your own. With differential
            privacy, only published scores count, and yours cause a warning. Also after a run that a withdrawal has
            interrupted, unless another run will continue it. The model then has the weights from before this call.
        KeyboardInterrupt: After Ctrl-C. But if your run is finished, and you only stay for others, Ctrl-C returns.
    """
    _check_one_process()
    if noise not in (None, "required", "optional"):
        raise Refused(f'noise is {noise!r}; it must be "required" or "optional".')
    if trust_operator not in (None, True, False) or {one_per_person, own_figures} - {True, False}:  # "no" is true
        raise Refused("trust_operator, one_per_person and own_figures must be True or False.")
    trainer = _trainer_for(model, data, loss, step, device, test, client, run_config, node_config, train)
    if fault := trainer.rehearse():
        raise Refused(f"You cannot take part: {fault}.")
    too_few = None  # a first start ends with it, before others wait
    takes_few = open_runs or max_epsilon is not None or noise == "required"
    if not takes_few and trainer.samples is not None and trainer.samples < MIN_SAMPLES:
        too_few = f"You cannot take part: you can use only {trainer.samples} samples; {NEEDS_SAMPLES}."
    tracker = Tracker(on_round, is_tested_by_partner if own_figures and trainer.tests_locally else None)
    with _restored_if_suspect(model):
        return Bridge(trainer, tracker, "own_" if own_figures else None).serve(Child(
            "join", invitation=invitation, directory=directory or None, run=run, openRuns=bool(open_runs),
            ownLoop=train is not None or client is not None, buffers=list(trainer.buffers),
            identity=_identity(model, trainer), tooFew=too_few, noise=noise,
            onePerPerson=bool(one_per_person), **tracker.options,
            trustOperator=None if trust_operator is None else str(bool(trust_operator)),
            keeper=None if keeper is None else str(bool(keeper)), quorum=None if quorum is None else str(quorum),
            maxEpsilon=None if max_epsilon is None else str(max_epsilon), proxy="none" if proxy == "" else proxy))


def _identity(model: "torch.nn.Module | None", trainer: Trainer) -> str:
    """Tells scripts apart by their file's name and their network, so that an answer about one covers no other."""
    weights = getattr(trainer, "example", ()) if model is None else model.parameters()
    name = Path(next(iter(sys.argv), "")).name
    return hashlib.sha256(repr((name, [list(tensor.shape) for tensor in weights])).encode()).hexdigest()


def simulate(
        *,
        model: "torch.nn.Module",
        data: "Dataset[Any] | Sequence[Dataset[Any]]",
        train: Callable[..., Any] | None = None,
        loss: "Callable[[Any, Any], torch.Tensor] | None" = None,
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None" = None,
        device: "str | torch.device | None" = None,
        test: "Dataset[Any] | Test | None" = None,
        rounds: int | None = None,
        density: float | None = None,
        max_macs: int | str | None = None,
        example: "torch.Tensor | None" = None,
        settings: Mapping[str, Any] | None = None,
        directory: str | os.PathLike[str] | None = None,
        on_round: OnRound | None = None,
) -> SimulatedRun:
    """Rehearses a private coalition on this machine, with the real protocol and checks. It asks no questions.

    The partners take turns, each with its own copy of the model. In the end, the model has the verified weights of the
    last round. After an error or Ctrl-C, it has those from before the call. If you seed your random generators first,
    as with torch.manual_seed, the result repeats, apart from the noise of differential privacy.

    Args:
        model: Any network. Frozen parameters are not sent.
        data: A list with one data set for each of at least three partners. A single data set is split at random among
            three. Each partner needs 50 samples.
        train: Your training loop. Each round calls train(model, data) for each partner, so use these two arguments
            rather than global variables. A parameter named round gets the round's number, from 0. If the function
            returns a float, that is shown as its loss.
        loss: Instead of train, lets Coppice train with plain SGD on pairs of input and target. loss(outputs, targets)
            is the mean over a batch.
        step: Instead of loss, for other data than pairs. step(model, batch) gives the loss of a batch.
        device: Where to train, such as "cuda". By default, the model stays where it is.
        test: test(model) returns named numbers, such as {"dice": 0.8}. With loss or step, it may be a data set
            instead. It runs before the first round, after each, and up to three times for the final check.
        rounds: How often the partners train and average. By default, as many as 'coppice run start' would choose.
        density: The share of the trainable weights that pruning leaves, such as 0.3.
            Biases, embeddings and layers with weight_norm stay whole.
            It needs at least six rounds. By default, nothing is pruned.
        max_macs: The most multiplications per answer, such as 2_000_000 or "2M". The run removes whole channels and
            neurons until the network fits, and needs at least eight rounds. Then coppice.compact makes it smaller.
        example: A batch of inputs, of which only the shape is used. With it, the run gets the module's graph, which
            max_macs needs. For max_macs, it is by default like your samples.
        settings: Further settings of 'coppice run start --set', such as {"pruning.policy": "probe"}.
        directory: A new directory for the log, which can reveal your data. By default, one in coppice-data.
        on_round: Gets a coppice.Round with each round's figures, as for a tracker. It is called in another thread, so
            it must not use the model.

    Returns:
        What coppice.open returns. Its figures have each round's scores, and its traffic has one partner's bytes.

    Raises:
        Refused: If the arguments are unusable, or a real partner could not take part. Errors of your own functions
            reach you unchanged.
        SuspectModel: A kind of Refused, if one partner's updates had a far larger norm than another's, or if the
            last model is no better than guessing, or scores far worse than the first.
    """
    from coppice._simulation import Partner, Simulation, divided, example_of, kept_by_script, private_directory

    _check_one_process()
    if not (train or loss or step):
        raise Refused("Give train, loss or step.")
    parts = divided(data)
    # First, because it moves the model to the device, and finds most mistakes before the model is copied.
    tester = _trainer_for(model, next(iter(parts.values())), loss, step, device, test, train=train)
    kept = kept_by_script(model)
    partners = {
        name: Partner(model, kept, functools.partial(_trainer_for, data=part, loss=loss, step=step, train=train))
        for name, part in parts.items()}
    if max_macs is not None and example is None:
        example = example_of(next(iter(parts.values())))
    tracker = Tracker(on_round, None if test is None else is_tested_by_operator)
    with private_directory(directory) as home:
        save(model, home / "network.npz", example)
        return Simulation(model, partners, None if test is None else tester, train is not None, tracker).play(
            home, settings or {}, rounds=rounds, density=density, max_macs=max_macs)


def _check_one_process() -> None:
    """For each further GPU, torchrun and Lightning start the whole script again."""
    group = sys.modules.get("torch.distributed")
    has_rank = group is not None and group.is_available() and group.is_initialized() and group.get_rank() > 0
    if has_rank or os.environ.get("LOCAL_RANK", "0") not in ("", "0", "-1"):
        raise Refused(
            "Your script was started once for each device, but a partner must train in one process. Give Lightning's"
            " Trainer devices=1, or start the script with python instead of torchrun or accelerate. To use several"
            " GPUs in one process, take DataParallel or a device_map.")


@contextlib.contextmanager
def _restored_if_suspect(model: "torch.nn.Module | None") -> Iterator[None]:
    """Each round loads the run's weights into the model, so a script that catches the error could still save them."""
    if model is None:
        yield
        return
    from coppice._torch.network import Network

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
        on_round: OnRound | None = None,
) -> Arrays | None:
    """For the operator: tests the models of a run on your own data, until the run is finished.

    All who follow the run see the figures. In the end, the model has the trained weights. If your script is stopped,
    start it again: it tests no model twice.

    Args:
        directory: That of 'coppice host', such as coalition.
        model: The same network as that of the partners.
        data: Your test data, as pairs of input and target.
        loss: loss(outputs, targets) is the mean over a batch.
        step: Instead of loss, for other data than pairs. step(model, batch) gives the loss of a batch.
        device: Where to compute, such as "cuda". By default, the model stays where it is.
        test: Instead of data and loss, test(model) returns named numbers, which are printed. If "loss" and "samples"
            are among them, these two and "accuracy" are published, too.
        client: Instead of all these, your ClientApp or NumPyClient of Flower.
        run_config: For a ClientApp, values that differ from those in its pyproject.toml.
        node_config: For a ClientApp, such as {"partition-id": 0, "num-partitions": 3}.
        run: A run's id. By default, the newest run.
        on_round: Gets a coppice.Round with each round's figures, as for a tracker. It is called in another thread, so
            it must not use the model.

    Returns:
        For a client, the trained weights as a list of NumPy arrays. Otherwise None.

    Raises:
        Refused: If the arguments are unusable, the directory has no such run, or your network does not fit the run.
    """
    trainer: Trainer
    if test is None:
        trainer = _trainer_for(model, data, loss, step, device, data, client, run_config, node_config)
    elif model is None or any(given is not None for given in (data, loss, step, client)):
        raise Refused("test= needs model=, and replaces data, loss, step and client: leave those out.")
    else:
        from coppice._torch.trainer import TorchTrainer

        trainer = TorchTrainer(model, None, device, test)
    tracker = Tracker(on_round, is_tested_by_operator)
    return Bridge(trainer, tracker, "").serve(
        Child("evaluate", directory=directory, run=run, tests=True, **tracker.options))


def _trainer_for(
        model: "torch.nn.Module | None", data: "Dataset[Any] | Table | None",
        loss: "Callable[[Any, Any], torch.Tensor] | None",
        step: "Callable[[torch.nn.Module, Any], torch.Tensor] | None", device: "str | torch.device | None" = None,
        test: "Dataset[Any] | Table | Test | None" = None, client: Any = None, run_config: Config | None = None,
        node_config: Config | None = None, train: Callable[..., Any] | None = None,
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
    from coppice._torch.own_loop import LoopTrainer
    from coppice._torch.sgd import SgdTrainer

    if train:
        return LoopTrainer(model, data, train, device, test)
    return SgdTrainer(model, data, loss, device, test, step)
