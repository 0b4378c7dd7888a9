"""Raw tables, with the same cases as Java's TableCasesTest."""

import json
from typing import Any

import numpy as np
import pandas as pd
import pytest
import torch
from conftest import ROOT
from test_training import cross_entropy, work

from coppice import Table
from coppice._torch.sgd import SgdTrainer
from coppice.reading import OpenedRun
from coppice.table import encode

CASES = json.loads((ROOT / "docs" / "privacy" / "table-inputs.json").read_text())["cases"]


def run(column: dict[str, Any]) -> dict[str, Any]:
    logged = json.loads(json.dumps(column).replace("marks-missing", "marksMissing"))
    return {"runId": "a", "data": {"columns": [logged | {"name": "x", "kind": column["kind"].upper()}]}}


def ramps(*knots: float) -> dict[str, Any]:
    return run({"kind": "number", "ramps": {
        "knots": knots, "means": [0.5] * (len(knots) - 1), "deviation": 1, "marks-missing": False}})


def partner(cells: Any) -> SgdTrainer:
    table = Table({"x": cells}, np.arange(len(cells)) % 2)
    trainer = SgdTrainer(torch.nn.Linear(2, 2), table, cross_entropy, "cpu", table)
    return trainer.fork()


@pytest.mark.parametrize("kind", [dict, pd.DataFrame])
@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_gives_the_inputs_of_java(case: dict[str, Any], kind: Any) -> None:
    table, definition = Table(kind({"x": case["cells"]})), run(case["column"])
    if case["private"]:
        assert encode(table, definition, range(len(table))).tolist() == case["inputs"]
    else:
        assert OpenedRun(None, definition, []).predict(torch.nn.Dropout(), table).tolist() == case["inputs"]


def test_a_code_of_the_run_is_a_missing_value() -> None:
    definition = run({"kind": "number", "mean": 1, "deviation": 2, "gaps": [99]})
    assert encode(Table({"x": ["99", "", "5"]}), definition).tolist() == [[0], [0], [2]]


@pytest.mark.parametrize(("sensitivity", "is_exact"), [(None, False), (None, True), (1e6, True)])
def test_narrow_knots_find_nobody_in_a_private_run(sensitivity: float | None, is_exact: bool) -> None:
    """The two ramps differ only for the person of 31. With epsilon, the noise hides that person."""
    trainer = partner(range(60))
    assert trainer.prepare(ramps(30.5, 31, 31.5)) is None
    usable = range(60) if is_exact else trainer.hide_rare_values(range(60))
    delta = trainer.train(work(trainer.network, batches=[usable], sensitivity=sensitivity)).delta
    assert (abs(delta[0] - delta[1]) > 1e-5) == is_exact
    assert trainer.test(trainer.network.vector()).samples == 60


def test_rows_that_wait_do_not_make_a_word_frequent() -> None:
    for new in (0, 4):
        trainer = partner(["usual"] * 59 + ["rare"] * (1 + new))
        assert trainer.prepare(run({"kind": "category", "values": ["rare"]})) is None
        assert trainer.train(work(trainer.network, batches=[trainer.hide_rare_values(range(60))])).delta[0] == 0


def test_the_trial_sees_no_cell() -> None:
    trainer, seen = partner(range(60)), []
    trainer.network.model.register_forward_pre_hook(lambda _, inputs: seen.extend(inputs))
    assert trainer.prepare(ramps(0, 1, 2)) is None
    assert not torch.cat(seen).any()


def test_says_what_does_not_fit(capsys: pytest.CaptureFixture[str]) -> None:
    assert "data.columns" in partner(range(60)).prepare({"data": None})
    assert "inputs of [2, 1]" in partner(["1,5", 2]).prepare(ramps(0, 1))
    assert "x: 1 cells, such as '1,5', are not numbers" in capsys.readouterr().out


def test_counts_the_targets_that_are_codes_once(capsys: pytest.CaptureFixture[str]) -> None:
    definition = ramps(0, 1)
    definition["data"] |= {"labelGaps": ["-999", "refused"], "targetMean": 50, "targetDeviation": 7}
    table = Table({"x": range(3)}, (np.array([-999, 60, -999], np.float32) - 50) / 7)
    encode(table, definition)
    assert "2 of your targets are such codes" in capsys.readouterr().out
    encode(table, definition, range(3))
    assert not capsys.readouterr().out
