"""Tests the models of a run on the operator's data. Coppice does that itself if it has layers for the network."""

import time

from coppice.model import Snapshot
from coppice.reading import OpenedRun, RelayedLog
from coppice.records import Record
from coppice.refused import Refused
from coppice.relay import Log
from coppice.run import Follower, Run
from coppice.trainer import Tested, Trainer

EVALUATOR = "evaluator"  # in the log, the figures of the operator's test set have this name


def evaluate(log: Log, run: Run, after: Snapshot, evaluator: str, trainer: Trainer) -> Tested | None:
    """Writes how well a model does."""
    begin = time.monotonic()
    tested = trainer.test(after.active())
    if tested:
        log.write([(run.place("metrics"), run.id, {"runId": run.id, "event": (
            "io.coppice.schemas.RoundEvaluated",
            {"round": after.round - 1, "evaluator": evaluator, "samples": tested.samples,
             "accuracy": tested.judged.accuracy, "loss": tested.loss, "density": after.density,
             "seconds": time.monotonic() - begin,
             # Counts from partners' own data could tell something about single samples.
             "answers": tested.judged.answers if evaluator == EVALUATOR else None})})])
    return tested


class Evaluator:
    """Follows a run, and evaluates each model that the run asks for."""

    def __init__(self, opened: OpenedRun, trainer: Trainer) -> None:
        assert isinstance(opened.evidence, RelayedLog)
        self.log = opened.evidence.log
        self.run = opened.evidence.found[opened.id]
        self.trainer = trainer
        self.evaluated = {
            figures["round"] for figures in opened.events("metrics", "RoundEvaluated")
            if figures["evaluator"] == EVALUATOR}
        self.last_round = self.run.last_round
        self.follower = Follower(self.log, self.run, self)
        print(f"Testing the models of run {self.run.id}.", flush=True)

    def follow(self) -> Snapshot:
        """Returns the last model, when it is evaluated."""
        while True:
            self.follower.poll()
            fold = self.follower.fold
            if fold:
                is_last = fold.round > self.last_round
                self._evaluate(fold.round - 1, is_last)  # also the checkpoint that it starts from
                if is_last:
                    print(f"Run {self.run.id} is finished.", flush=True)
                    return fold.snapshot()

    def folded(self, number: int) -> None:
        self._evaluate(number, False)

    def _evaluate(self, number: int, is_last: bool) -> None:
        if number in self.evaluated or not (is_last or self.run.is_evaluated(number)):
            return
        assert self.follower.fold
        self.evaluated.add(number)
        tested = evaluate(self.log, self.run, self.follower.fold.snapshot(), EVALUATOR, self.trainer)
        when = f"Round {number + 1} of {self.run.last_round + 1}" if number >= 0 else "Before round 1"
        print(f"{when}: {tested}", flush=True)

    def happened(self, kind: str, event: Record, digest: bytes) -> None:
        if kind == "RunFinished":
            self.last_round = event["rounds"] - 1  # fewer than planned if somebody has ended the run


def check(opened: OpenedRun, trainer: Trainer) -> None:
    """Refuses runs that somebody else evaluates, and other networks."""
    model = opened.definition["model"]
    if not model or model["onnx"]:
        raise Refused(
            f"Coppice can compute the network of run {opened.id}, so 'coppice host' evaluates it: start that with"
            " --test-data.")
    if opened.definition["evaluation"]["mode"] == "FEDERATED":
        raise Refused(
            f"In run {opened.id}, each agent evaluates on its own data; define it with evaluation.mode=central.")
    fault = trainer.arrange(model["tensors"])
    if fault:
        raise Refused(f"This is not the network of run {opened.id}: {fault}.")
    if fault := trainer.prepare(opened.definition):
        raise Refused(f"Your data do not fit run {opened.id}: {fault}.")
