"""The rules for sums, with the same cases as Java's SumRulesTest."""

import json
from typing import Any

import pytest
from conftest import ROOT

from coppice.rules import sum_faults

FILE = json.loads((ROOT / "docs" / "privacy" / "sum-rules.json").read_text())
WORDS = {  # of the sentences that do not name their setting
    "training.local-steps": "samples of an agent",
    "agents.participants": "does not ask all agents",
    "training.learning-rate": "its learning rate goes",
    "data.shares": "times as frequent",
}


@pytest.mark.parametrize("case", FILE["cases"], ids=lambda case: case["name"])
def test_refuses_what_java_refuses(case: dict[str, Any]) -> None:
    run = FILE["usual"] | case
    definition = {
        **dict.fromkeys(("training", "privacy", "participation", "data"), run),
        "architecture": {"inputShape": [1, 28, 28]},
        "model": {"onnx": b"graph", "tensors": [{"shape": [6, 1, 5, 5] if run["convolution"] else [10, 784]}]},
    }
    faults = list(sum_faults(definition, run["rounds"] - 1))
    assert len(faults) == len(case["faults"]), faults
    for key, fault in zip(case["faults"], faults, strict=True):
        assert WORDS.get(key, key) in fault
