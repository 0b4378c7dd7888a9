"""Sums that are far too long. ModelFoldTest has the same lengths and verdicts."""

import numpy as np
import pytest

from coppice.model import length_limit
from coppice.records import Record


@pytest.mark.parametrize(("rule", "decisions", "expected"), [
    ("SKIP", None, "x.x..xx."), ("SKIP_LATER", None, "..x....."), ("TAKE", None, "........"),
    ("SKIP_LATER", {"first": 1, "every": 9, "last": 1}, "........")])
def test_far_too_long_sums_are_skipped(rule: str, decisions: Record | None, expected: str) -> None:
    run = {
        "training": {"learningRate": 0.1, "localSteps": 10, "longSums": rule},
        "encoding": {"aggregate": "FLOAT32"}, "pruning": {"decisions": decisions}}
    usual, verdicts = 0.0, ""
    for number, length in enumerate([6, 1, 90, 0, 1, 25, 25, 25]):
        skips, usual = length_limit(run, number, np.full(4, length / 2, np.float32), usual)
        verdicts += "x" if skips else "."
    assert verdicts == expected
