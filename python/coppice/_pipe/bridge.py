"""Answers the calls of the child process with the script's network and data, one call at a time."""

import threading
import traceback

import numpy as np

from coppice._pipe.child import Child, Message, Part
from coppice._pipe.terminal import read_answer
from coppice._tracking import Tracker
from coppice._trainer import Arrays, ChangedError, Floats, Record, Tested, Trainer, Work
from coppice.refused import Refused, SuspectModel


class Bridge:
    """One call of coppice.join or coppice.evaluate. Its counterpart is ScriptTrainer.java."""

    def __init__(self, trainer: Trainer, tracker: Tracker | None = None, prefix: str | None = None) -> None:
        """The tracker gets the script's own figures only if they have a prefix, which may be empty."""
        self.trainer = trainer
        self.tracker = tracker or Tracker()
        self.prefix = prefix
        self.forks: dict[str, Trainer] = {}  # by run
        self.definitions: Record = {}
        self.tested_locally: set[str] = set()  # the runs whose scores only this script sees
        self.result: tuple[str, Floats] | None = None
        self.errors: dict[str, Exception] = {}  # of the script's own code, by the sentence that the child got
        self.asking: threading.Thread | None = None

    def serve(self, child: Child) -> Arrays | None:
        """Returns what the trainer makes of the weights that the child has handed over."""
        with self.tracker:
            run, parameters = self._weights(child)
            self._show_scores(run, "of the final model", parameters, self.tracker.newest.get(run, -1))
        print(f"You have the weights of run {run}.", flush=True)
        return self.forks[run].finish(parameters)

    def _weights(self, child: Child) -> tuple[str, Floats]:
        try:
            with child:
                for message in self.tracker.others(child):
                    self._take(child, *message)
        except SuspectModel:
            raise
        except (KeyboardInterrupt, Refused) as e:
            sentence = str(e) or "Stopped. Start the same script again to continue."
            if isinstance(e, Refused) and not self.result:
                raise self.errors.get(sentence) or e from None
            print(sentence, flush=True)
            if not self.result:
                raise
        finally:
            if self.asking:
                self.asking.join()  # leaves the terminal to the script
        assert self.result
        return self.result

    def _take(self, child: Child, fields: Record, arrays: list[Part]) -> None:
        def ask() -> None:
            child.send({"type": "answer", "line": read_answer(child.is_alive)})

        match fields["type"]:
            case "ask" if fields["blocks"]:
                ask()
            case "ask":  # other runs continue meanwhile
                self.asking = threading.Thread(target=ask, name="coppice-question", daemon=True)
                self.asking.start()
            case "suspect":
                raise SuspectModel(fields["text"])
            case "weights":
                self.result = fields["run"], floats(arrays[0])
            case _:
                reply, arrays = self._reply(fields, arrays)
                child.send({"type": "reply", **reply}, *arrays)
                if self.prefix is not None and fields["type"] == "train":
                    self.tracker.note_loss(fields, reply)
                elif self.prefix is not None and fields["type"] == "test":
                    self.tracker.note_scores(fields["run"], fields["round"], reply.get("named", {}), self.prefix)

    def _reply(self, call: Record, arrays: list[Part]) -> Message:
        """A failure does not end the script at once, because the others may need its keeper."""
        try:
            return self.answer(call, arrays)
        except Refused as e:
            return {"refused": str(e), "reason": e.reason}, []
        except Exception as e:
            sentence = f"Your script fails with {e!r}."
            self.errors[sentence] = e
            traceback.print_exc()  # at once, because the script may stay for hours as a keeper
            return {"refused": sentence, "reason": "SCRIPT"}, []

    def answer(self, call: Record, arrays: list[Part]) -> Message:
        """Raises Refused, and the errors of the script's own code."""
        try:
            return self._compute(call, arrays)
        except ChangedError:
            return {"changed": True}, []

    def _compute(self, call: Record, arrays: list[Part]) -> Message:
        match call["type"]:
            case "prepare":
                if self.definitions.get(call["run"]) != call["definition"]:  # a broken link must not reset a fork
                    self.forks[call["run"]] = prepared(self.trainer, call["definition"], call["trains"])
                    self.definitions[call["run"]] = call["definition"]
                is_asked = not call["trains"] or call["definition"]["evaluation"]["mode"] == "FEDERATED"
                if self.trainer.tests_locally and not is_asked:
                    self.tested_locally.add(call["run"])
                return {}, []
            case "count":  # some clients tell it only after a trial with the network of a run
                return {"count": max(fork.samples or 0 for fork in self.forks.values())}, []
            case "hashes":
                hashes = self.trainer.hashes(bytes(arrays[0]))
                return {}, [] if hashes is None else [hashes]
            case "usable":
                kept = self.forks[call["run"]].hide_rare_values(call["cohort"])
                if fault := self.forks[call["run"]].scaling_fault():
                    raise Refused(f"You cannot take part in run {call['run']}: {fault}.")
                return {"usable": list(kept)}, []
            case "train":
                return self._train(call, floats(arrays[0]), arrays[1])
            case "test":
                return scores(self.forks[call["run"]].test(floats(arrays[0]))), []
            case "testOwn":
                return scores(self.forks[call["run"]].test_own(floats(arrays[0]))), []
            case "score":
                return own_score(self.forks[call["run"]], floats(arrays[0])), []
            case unknown:
                raise ValueError(f"unknown call {unknown}")

    def _train(self, call: Record, parameters: Floats, pruned: Part) -> Message:
        """The bitmap of the pruned parameters lacks its trailing zeros."""
        run, number = call["run"], call["round"]
        if number % self.definitions[run]["evaluation"]["every"] == 0:
            self._show_scores(run, f"before round {number}", parameters, number - 1)
        bitmap = np.frombuffer(bytes(pruned).ljust(len(parameters) // 8 + 1, b"\0"), np.uint8)
        mask = np.unpackbits(~bitmap, count=len(parameters), bitorder="little").view(bool)
        trained = self.forks[run].train(Work(
            number, call["batches"], call["learningRate"], parameters, mask, call["needsGradients"],
            call["classWeights"] or None, call.get("sensitivity")))
        return {"loss": trained.loss, "seenLoss": trained.seen_loss}, [
            np.asarray(vector, "<f4").view(np.uint8).data for vector in (trained.delta, trained.gradients)]

    def _show_scores(self, run: str, when: str, parameters: Floats, after: int) -> None:
        """Tests a model that the run does not ask about. Not even a failure reaches the child process."""
        if run in self.tested_locally:
            tested = None
            try:
                tested = self.forks[run].test(parameters)
                print(f"Your test {when}: {tested} ({run})", flush=True)
            except Refused as e:
                print(f"Your test {when} has failed. {e}", flush=True)
            except Exception:
                print(f"Your test {when} has failed:\n{traceback.format_exc()}", end="", flush=True)
            if self.prefix is not None:
                self.tracker.note_scores(run, after, tested.scores() if tested else {}, self.prefix)


def prepared(original: Trainer, definition: Record, trains: bool) -> Trainer:
    """A trainer for a run. Raises Refused if network or data do not fit."""
    trainer, run = original.fork(), definition["runId"]
    away = f"You cannot take part in run {run}"
    if fault := trainer.arrange(definition["model"]["tensors"]) or trainer.frozen_fault(definition["model"]):
        raise Refused(f"{away if trains else f'This is not the network of run {run}'}: {fault}.", "OTHER_NETWORK")
    if fault := trainer.prepare(definition):
        raise Refused(f"{away if trains else f'Your data do not fit run {run}'}: {fault}.")
    if trains and (fault := trainer.unsupported(definition) or trainer.rehearse()):
        raise Refused(f"{away}: {fault}.", "NETWORK")
    return trainer


def scores(tested: Tested | None) -> Record:
    if not tested:
        return {}
    return {
        "samples": int(tested.samples), "loss": tested.loss, "text": str(tested), "named": tested.scores(),
        **tested.judged._asdict()}


def own_score(trainer: Trainer, parameters: Floats) -> Record:
    """The fields of OwnScore.java, from the test data, or else from the training data. A failure ends nothing."""
    try:
        tests = [tested for test in (trainer.test, trainer.test_own) if (tested := test(parameters))]
        evidence = [found for tested in tests if (found := tested.evidence())]
        for tested in tests:
            if scored := tested.comparable():
                return {**scored, "samples": int(tested.samples), "evidence": evidence}
    except Exception as e:
        return {"refused": f"Your script fails with {e!r}.", "reason": "SCRIPT"}
    return {}


def floats(data: Part) -> Floats:
    values: Floats = np.frombuffer(data, "<f4")
    return values
