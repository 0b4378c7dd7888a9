"""Answers the calls of the child process with the script's network and data, one call at a time."""

import threading

import numpy as np

from coppice.child import Child, Message
from coppice.refused import Refused
from coppice.terminal import read_answer
from coppice.trainer import Arrays, ChangedError, Floats, Record, Tested, Trainer, Work


class Bridge:
    """One call of coppice.join or coppice.evaluate. Its counterpart is ScriptTrainer.java."""

    def __init__(self, trainer: Trainer) -> None:
        self.trainer = trainer
        self.forks: dict[str, Trainer] = {}  # by run
        self.definitions: Record = {}
        self.result: tuple[str, Floats] | None = None
        self.errors: dict[str, Exception] = {}  # of the script's own code, by the sentence that the child got
        self.asking: threading.Thread | None = None

    def serve(self, child: Child) -> Arrays | None:
        """Returns what the trainer makes of the weights that the child has handed over."""
        try:
            with child:
                for message in child.messages():
                    self._take(child, *message)
        except (KeyboardInterrupt, Refused) as e:
            sentence = str(e) or "Stopped. Start the same script again to continue."
            if not self.result:
                raise self.errors.get(sentence) or Refused(sentence) from None
            print(sentence, flush=True)
        finally:
            if self.asking:
                self.asking.join()  # leaves the terminal to the script
        assert self.result
        run, parameters = self.result
        print(f"You have the weights of run {run}.", flush=True)
        return self.forks[run].finish(parameters)

    def _take(self, child: Child, fields: Record, arrays: list[bytes]) -> None:
        def ask() -> None:
            child.send({"type": "answer", "line": read_answer(child.is_alive)})

        match fields["type"]:
            case "ask" if fields["blocks"]:
                ask()
            case "ask":  # other runs continue meanwhile
                self.asking = threading.Thread(target=ask, name="coppice-question", daemon=True)
                self.asking.start()
            case "weights":
                self.result = fields["run"], floats(arrays[0])
            case _:
                fields, arrays = self._reply(fields, arrays)
                child.send({"type": "reply", **fields}, *arrays)

    def _reply(self, call: Record, arrays: list[bytes]) -> Message:
        """A failure does not end the script at once, because the others may need its keeper."""
        try:
            return self._compute(call, arrays)
        except ChangedError:
            return {"changed": True}, []
        except Refused as e:
            return {"refused": str(e), "reason": e.reason}, []
        except Exception as e:
            sentence = f"Your script fails with {e!r}."
            self.errors[sentence] = e
            return {"refused": sentence, "reason": "DATA"}, []

    def _compute(self, call: Record, arrays: list[bytes]) -> Message:
        match call["type"]:
            case "prepare":
                if self.definitions.get(call["run"]) != call["definition"]:  # a broken link must not reset a fork
                    self.forks[call["run"]] = prepared(self.trainer, call["definition"], call["trains"])
                    self.definitions[call["run"]] = call["definition"]
                return {}, []
            case "count":  # some clients tell it only after a trial with the network of a run
                return {"count": max(fork.samples or 0 for fork in self.forks.values())}, []
            case "hashes":
                hashes = self.trainer.hashes(arrays[0])
                return {}, [] if hashes is None else [hashes]
            case "usable":
                kept = self.forks[call["run"]].hide_rare_values(call["cohort"])
                if fault := self.forks[call["run"]].scaling_fault():
                    raise Refused(f"You cannot take part in run {call['run']}: {fault}.")
                return {"usable": list(kept)}, []
            case "train":
                trained = self.forks[call["run"]].train(Work(
                    call["round"], call["batches"], call["learningRate"], floats(arrays[0]), floats(arrays[1]) != 0,
                    call["needsGradients"], call["classWeights"] or None, call.get("sensitivity")))
                vectors = trained.delta, trained.gradients if call["needsGradients"] else trained.gradients[:0]
                return {"loss": trained.loss}, [np.asarray(vector, "<f4").tobytes() for vector in vectors]
            case "test":
                return scores(self.forks[call["run"]].test(floats(arrays[0]))), []
            case "testOwn":
                return scores(self.forks[call["run"]].test_own(floats(arrays[0]))), []
            case unknown:
                raise ValueError(f"unknown call {unknown}")


def prepared(original: Trainer, definition: Record, trains: bool) -> Trainer:
    """A trainer for a run. Raises Refused if network or data do not fit."""
    trainer, run = original.fork(), definition["runId"]
    away = f"You cannot take part in run {run}"
    if fault := trainer.arrange(definition["model"]["tensors"]):
        raise Refused(f"{away if trains else f'This is not the network of run {run}'}: {fault}.", "NETWORK")
    if fault := trainer.prepare(definition):
        raise Refused(f"{away if trains else f'Your data do not fit run {run}'}: {fault}.")
    if trains and (fault := trainer.unsupported(definition) or trainer.rehearse()):
        raise Refused(f"{away}: {fault}.", "NETWORK")
    return trainer


def scores(tested: Tested | None) -> Record:
    if not tested:
        return {}
    return {"samples": int(tested.samples), "loss": tested.loss, "text": str(tested), **tested.judged._asdict()}


def floats(data: bytes) -> Floats:
    values: Floats = np.frombuffer(data, "<f4").copy()
    return values
