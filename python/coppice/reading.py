"""Reads runs: through a relay, or from files that 'coppice audit export' has written."""

import os
import weakref
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from coppice._pipe.bridge import floats
from coppice._pipe.child import Child, Message
from coppice._pipe.command import command
from coppice._saving import compact, save
from coppice._tracking import OnRound, Tracker
from coppice._trainer import Record, figures
from coppice.refused import Refused
from coppice.table import Table, encode

if TYPE_CHECKING:
    import pandas as pd
    import torch


class Reader:
    """Asks a child process, which ends with this object, or after a failure."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.child: Child | None = None

    def read(self, task: str, **options: Any) -> Message:
        if self.child:
            self.child.send({"type": task, "directory": self.directory, **options})
        else:
            self.child = Child(task, directory=self.directory, **options)
            weakref.finalize(self, self.child.close)
        try:
            found, = self.child.messages()
        except BaseException:
            self.child.close()
            self.child = None
            raise
        return found


class OpenedRun:
    """What happened in a run, as data frames, and its model. Without pandas, the frames raise Refused."""

    def __init__(self, reader: Reader, definition: Record, odds: list[float]) -> None:
        """The odds are the factors by which class weights favour each class; none if they do not."""
        self.reader = reader
        self.odds = odds
        self.definition = definition
        self.id = str(definition["runId"])
        self._started: tuple[torch.nn.Module | None, torch.Tensor | None] = None, None  # by coppice.start

    def __repr__(self) -> str:
        return f"run {self.id}"

    def events(self, topic: str, kind: str) -> list[Record]:
        """The records of one type that the log has now, such as RoundClosed in the topic rounds."""
        fields, _ = self.reader.read("events", run=self.id, topic=topic, kind=kind)
        return list(fields["events"])

    @property
    def rounds(self) -> "pd.DataFrame":
        """The closed rounds."""
        return frame("round", [
            {"round": closed["round"], "closed": pandas().Timestamp(closed["closedAt"]), "reason": closed["reason"],
             "contributors": [contributor["agentId"] for contributor in closed["contributors"]],
             "mask": closed["maskVersion"]}
            for closed in self.events("rounds", "RoundClosed")])

    @property
    def masks(self) -> "pd.DataFrame":
        """The masks, with the first round under each."""
        return frame("mask", [
            {"mask": mask["version"], "round": mask["effectiveRound"], "density": mask["density"],
             "parameters": mask["activeParameters"]}
            for mask in self.events("masks", "MaskPublished")])

    @property
    def figures(self) -> "pd.DataFrame":
        """How good the model was after each round that was evaluated."""
        return frame("round", [
            {**{name: evaluated[name] for name in ("round", "evaluator", "samples", "density")},
             "loss": float(evaluated["loss"]), **figures(float(evaluated["accuracy"]), evaluated["answers"])}
            for evaluated in self.events("metrics", "RoundEvaluated")])

    def predict(self, model: "torch.nn.Module", table: Table) -> "torch.Tensor":
        """A model's outputs for a raw table, [rows, outputs]. Leaves the model in eval mode.

        Raises:
            Refused: If the run has no columns, or the table lacks one.
        """
        import torch

        try:
            inputs = torch.from_numpy(encode(table, self.definition))
        except ValueError as e:
            raise Refused(f"Your data do not fit run {self.id}: {e}.") from None
        with torch.no_grad():
            outputs: torch.Tensor = model.eval()(inputs.to(next(model.parameters(), inputs).device))
        return outputs

    def probabilities(self, logits: "torch.Tensor") -> "torch.Tensor":
        """The probability of each class, [samples, classes], corrected for the run's class weights.

        Args:
            logits: The model's outputs before the softmax, [samples, classes]; or one per sample, before a sigmoid.
        """
        import torch

        logits = logits.reshape(len(logits), -1)
        if logits.shape[1] == 1:
            logits = torch.cat([torch.zeros_like(logits), logits], 1)
        return (logits - logits.new_tensor(self.odds or [1]).log()).softmax(1)

    def load(self, model: "torch.nn.Module", after: int | None = None) -> "dict[str, torch.Tensor]":
        """Gives a network the weights of the run. Those that coppice.join holds back are loaded with a warning.

        Args:
            model: The run's network.
            after: A round, from 0. By default, the newest one.

        Returns:
            The model's state_dict.

        Raises:
            Refused: If the run has another network, or if the log has no model of that round that verifies.
        """
        from coppice._torch.network import Network, check_in_memory, frozen_fault

        if not self.definition.get("model"):
            raise Refused(f"Run {self.id} has a network of Coppice: get it with 'coppice model export {self.id}'.")
        check_in_memory(model)
        network = Network(model)
        theirs = self.definition["model"]
        if fault := network.arrange(theirs["tensors"]) or frozen_fault(network.digests(), theirs):
            raise Refused(f"This is not the network of run {self.id}: {fault}.")
        _, (weights,) = self.reader.read("load", run=self.id, after=None if after is None else int(after))
        network.load(floats(weights))
        return model.state_dict()

    def accept(self) -> None:
        """Accepts the run's newest weights after coppice.join has raised SuspectModel. Test them first, with load.

        Then coppice.join returns them, and runs that continue from them are no longer suspect.

        Raises:
            Refused: Unless the run was opened in a partner's directory.
        """
        self.reader.read("accept", run=self.id)

    def follow(self, on_round: OnRound | None = None) -> None:
        """Shows the run's rounds until it is finished. Ctrl-C leaves the run running, and you can follow it again.

        Args:
            on_round: Gets a coppice.Round for each round, from the first one. It is called in another thread.

        Raises:
            Refused: If the run cannot finish, or the host does not answer.
        """
        tracker = Tracker(on_round)
        try:
            with tracker, Child("follow", directory=self.reader.directory, run=self.id, **tracker.options) as child:
                list(tracker.others(child))
        except KeyboardInterrupt:
            print(f"Run {self.id} continues. To follow it again, call follow().", flush=True)
            raise

    def finish(self) -> None:
        """For the operator: ends the run before its last round, as 'coppice run finish' does.

        Raises:
            Refused: If the run is finished already, or the host does not answer.
        """
        command(self.reader.directory, "run", "finish", self.id)

    def export(
            self, file: str | os.PathLike[str], model: "torch.nn.Module | None" = None,
            example: "torch.Tensor | None" = None) -> None:
        """Writes the run's model, such as model.onnx. An ONNX file lacks the channels that the run has removed.

        A script's network gets the newest weights. For any other, this is the operator's 'coppice model export'.

        Args:
            file: As for coppice.save.
            model: A script's network. It stays as it is. By default, the one that coppice.start got.
            example: A batch of its inputs, for an .onnx file. By default, the one that coppice.start got.

        Raises:
            Refused: If an argument is missing, or as for load.
        """
        theirs = self.definition["model"]
        if not theirs or theirs["onnx"] or theirs["builtIn"]:
            command(self.reader.directory, "model", "export", self.id, f"--out={os.fspath(file)}")
            return
        model = self._started[0] if model is None else model
        example = self._started[1] if example is None else example
        if model is None:
            raise Refused(f"Only your script can compute the network of run {self.id}: give its module as model=.")
        from coppice._torch.graph import plain_copy

        self.load(own := plain_copy(model))
        is_onnx = os.fspath(file).endswith(".onnx")
        is_cut = self.definition["maxMacs"] or self.definition["pruning"]["policy"] == "units"
        if is_onnx and is_cut and example is not None:
            own = compact(own, example)
        save(own, file, example if is_onnx else None)


class Traffic(NamedTuple):
    """The bytes that one partner has exchanged with the host, without the headers of HTTP and TLS."""

    sent: int
    received: int


class SimulatedRun(OpenedRun):
    """What coppice.simulate returns.

    Attributes:
        traffic: That of the first partner and its keeper, in the whole run.
        directory: The run's evidence, for coppice.open and 'coppice audit verify --bundle'.
    """

    def __init__(
            self, reader: Reader, definition: Record, odds: list[float], rounds: dict[int, Record], traffic: Traffic,
    ) -> None:
        super().__init__(reader, definition, odds)
        self._rounds = rounds
        self.traffic = traffic
        self.directory = reader.directory

    @property
    def figures(self) -> "pd.DataFrame":
        """All scores of test= after each round, and the first partner's traffic until then. -1 is the initial model.

        A score named round, density, sent or received gets the prefix test_, because those columns exist already.
        """
        return frame("round", [{**self._rounds[number], "round": number} for number in sorted(self._rounds)])


def pandas() -> Any:
    try:
        import pandas as pd
    except ImportError:
        raise Refused("Data frames need pandas: pip install pandas.") from None
    return pd


def frame(index: str, rows: list[Record]) -> "pd.DataFrame":
    return pandas().DataFrame(rows).set_index(index) if rows else pandas().DataFrame()


def open_run(path: str | os.PathLike[str], run: str | None = None) -> OpenedRun:
    """Opens a run, to look at its rounds and scores, or to load its weights.

    Args:
        path: The directory that coppice.join or 'coppice join' keeps for a partner, such as clinic-a; that of
            'coppice host'; or a bundle of 'coppice audit export'.
        run: A run's id. By default, the newest run.

    Raises:
        Refused: If the path is none of these, or has no such run.
    """
    reader = Reader(Path(path).resolve())
    fields, _ = reader.read("open", run=run)
    return OpenedRun(reader, fields["definition"], fields["odds"])
