"""Makes the schemas of the log, and the independent implementation in docs/privacy, available to tests."""

import json
import sys
from pathlib import Path
from typing import Any

import pytest
import torch

from coppice.records import Schema

ROOT = Path(__file__).resolve().parents[2]
SCHEMAS = ROOT / "schemas" / "src" / "main" / "avro"
sys.path.append(str(ROOT / "docs" / "privacy"))
torch.set_num_threads(1)  # more would wait for each other on a busy machine, and these networks are small


@pytest.fixture
def root() -> Path:
    return ROOT


@pytest.fixture
def bundle() -> Path:
    """An open run of an earlier version."""
    return ROOT / "core" / "audit" / "src" / "test" / "resources" / "released" / "0.1.0" / "open"


def read_schema(name: str) -> Schema:
    """A schema as the registry has it: each named type is written out once."""
    common = {kind["name"]: kind for kind in json.loads((SCHEMAS / "Common.avsc").read_text())}

    def complete(part: Any) -> Any:
        if isinstance(part, str):
            return complete(common.pop(part)) if part in common else part
        if isinstance(part, list):
            return [complete(inner) for inner in part]
        if isinstance(part, dict):
            return {
                key: [{**field, "type": complete(field["type"])} for field in value] if key == "fields"
                else complete(value) if key in ("type", "items") else value
                for key, value in part.items()}
        return part

    return Schema(7, json.dumps(complete(json.loads((SCHEMAS / f"{name}.avsc").read_text()))))
