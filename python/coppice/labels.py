"""Finds swapped labels. Only the owner may hear of it: a refusal would tell the operator about the data."""

import math
from typing import Protocol, runtime_checkable

from coppice.records import Floats, Record
from coppice.relay import START, Log
from coppice.trainer import Tested

LEAST_OF_CLASS = 10
GOOD_AUC = 0.65
LOW_RECALL = 0.2
GOOD_RECALL = 0.7


@runtime_checkable
class TestsOwnData(Protocol):
    """A trainer that can test a model on its training data. Flower's clients cannot."""

    def test_own(self, parameters: Floats) -> Tested: ...


def check_labels(log: Log, earlier: Record, trainer: TestsOwnData, parameters: Floats) -> None:
    """Prints a warning if the model of an earlier round did well on the test data, but does the opposite here."""
    entries = log.read(log.offsets(log.places("metrics"), START), earlier["run"])
    records = (log.decode_or_ignore(entry) for entry in entries if entry.key == earlier["run"])
    events = [record["event"] for record in records if record]
    common = next((
        event.get("answers") for kind, event in events
        if kind == "RoundEvaluated" and event["round"] == earlier["round"]), None)
    if not common or not common[0].endswith("ClassAnswers"):
        return
    try:
        own = trainer.test_own(parameters).judged.answers
        what = own and doubt(own[1], common[1])
    except Exception as e:  # the script's own code runs here, and a failure must not show to others
        print(f"Your labels were not checked with the model of {earlier['run']}: {e}", flush=True)
        return
    if what:
        print(f"Are your labels swapped? The model of {earlier['run']} {what}. Only you are told.", flush=True)


def doubt(own: Record, common: Record) -> str | None:
    """Compares two ClassAnswers. Two classes go by their ranking: with sicker patients, one recall is low."""
    if own.get("auc") is not None and common.get("auc") is not None:
        chance = 2.5 * math.sqrt((sum(own["samples"]) + 1) / (12 * math.prod(own["samples"])))
        if common["auc"] < GOOD_AUC or own["auc"] > 0.5 - chance:
            return None
        return (
            f"is worse than guessing on your data: its AUC is {own['auc']:.2f}, but {common['auc']:.2f} on the test"
            " data")
    for label, counts in enumerate(zip(own["samples"], common["samples"], strict=True)):
        if min(counts) >= LEAST_OF_CLASS:
            here, there = own["correct"][label] / counts[0], common["correct"][label] / counts[1]
            if here <= LOW_RECALL and there >= GOOD_RECALL:
                return f"recognises {there:.0%} of class {label} in the test data, but {here:.0%} of yours"
    return None
