"""Hands each round's figures to the script's callback. Its counterpart is ScriptFigures.java."""

import queue
import threading
import traceback
from collections.abc import Callable, Iterator
from typing import NamedTuple

from coppice._pipe.child import Child, Message
from coppice._trainer import Record, figures
from coppice.refused import Refused

PUBLIC = ("density", "partners", "seconds")


class Round(NamedTuple):
    """What on_round gets, once for each closed round and in their order.

    Attributes:
        run: The run's id.
        number: From 0.
        figures: The density after the round, its number of partners, its seconds, and its scores if it was tested.
            Names that begin with own_ are of this partner's data, and are not public.
    """

    run: str
    number: int
    figures: dict[str, float]


OnRound = Callable[[Round], object]


def is_tested_by_operator(closed: Record) -> bool:
    return bool(closed["isEvaluated"])


def is_tested_by_partner(closed: Record) -> bool:
    """A partner tests a model when the next round begins, and at the end."""
    return bool(closed["isLast"] or (closed["round"] + 1) % closed["every"] == 0)


class Tracker:
    """Calls the callback in a thread of its own, so that it can neither delay nor end a round."""

    def __init__(self, callback: OnRound | None = None, awaits: Callable[[Record], bool] | None = None) -> None:
        """awaits tells which rounds wait for the scores that this script gives their models."""
        if callback is not None and not callable(callback):
            raise Refused(f"on_round= must be a function of one round, not a {type(callback).__name__}.")
        self.callback = callback
        self.awaits = awaits
        self.noted: dict[tuple[str, int], dict[str, float]] = {}
        self.tested: dict[str, int] = {}  # the newest round, by run
        self.closed: dict[str, list[Record]] = {}  # rounds that wait for a test, by run
        self.newest: dict[str, int] = {}
        self.due: queue.SimpleQueue[Round | None] = queue.SimpleQueue()
        self.caller = threading.Thread(target=self._call, name="coppice-on-round", daemon=True)

    @property
    def options(self) -> Record:
        """For the child's task."""
        return {"tracks": self.callback is not None}

    def __enter__(self) -> "Tracker":
        self.caller.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """Waits until the callback has had all rounds, except after Ctrl-C."""
        self.awaits = None
        for run in self.closed:
            self._release(run)
        self.due.put(None)
        if kind is not KeyboardInterrupt:
            self.caller.join()

    def others(self, child: Child) -> Iterator[Message]:
        """Takes the child's messages about rounds, and yields the others."""
        for fields, arrays in child.messages():
            if fields["type"] == "round":
                self.closed.setdefault(fields["run"], []).append(fields)
                self.newest[fields["run"]] = fields["round"]
                self._release(fields["run"])
            else:
                yield fields, arrays

    def note_loss(self, call: Record, reply: Record) -> None:
        """Takes a partner's answer to the call 'train'."""
        loss = reply.get("seenLoss") if reply.get("loss") is None else reply["loss"]
        if loss is not None and self.callback:
            self.noted.setdefault((call["run"], call["round"]), {})["own_train_loss"] = loss

    def note_scores(self, run: str, number: int, scores: dict[str, float], prefix: str = "") -> None:
        if self.callback:
            self.noted.setdefault((run, number), {}).update({
                f"test_{name}" if prefix + name in PUBLIC else prefix + name: value for name, value in scores.items()})
            self.tested[run] = number
            self._release(run)

    def _release(self, run: str) -> None:
        waiting = self.closed.get(run, [])
        while waiting:
            if self.awaits and self.awaits(waiting[0]) and self.tested.get(run, -1) < waiting[0]["round"]:
                return
            fields = waiting.pop(0)
            found = {name: float(fields[name]) for name in PUBLIC}
            if test := fields.get("test"):
                found |= {"loss": float(test["loss"]), **figures(float(test["accuracy"]), test["answers"])}
            self.due.put(Round(run, fields["round"], found | self.noted.pop((run, fields["round"]), {})))

    def _call(self) -> None:
        has_failed = False
        while self.callback and (closed := self.due.get()):
            try:
                self.callback(closed)
            except (Exception, SystemExit):
                if not has_failed:
                    print(f"Your on_round has failed in round {closed.number}. The run continues, and further failures"
                          f" are not shown.\n{traceback.format_exc()}", end="", flush=True)
                has_failed = True
