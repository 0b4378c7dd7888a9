"""The examples in docs/log-format.md."""

import json
import math
import types
from pathlib import Path

import fastavro
import numpy as np
import pytest
from conftest import read_schema

from coppice.records import Schema, decode_values, encode_values, integer, real
from coppice.rules import run_faults
from coppice.run import KNOWN_SETTINGS, read_run

EVENTS = "709f432a9bb8b05937246e649eba60dee2a6836524031be799e67f325823c926"
AGGREGATES = "27f32fbbfac2fbbbce58b10752144b5a7446d4b91e4ba90ffdee305e915980e8"


def test_digest_of_a_record_is_that_of_the_documentation() -> None:
    shard = {
        "runId": "demo", "round": 12, "maskVersion": 1, "shard": 0, "shards": 1, "valueCount": 2,
        "values": encode_values(np.array([1, -0.5], np.float32), "FLOAT32"), "aggregatePositions": [7, 9],
        "digest": b"any"}
    schema = read_schema("CheckpointShard")
    assert schema.digest(shard).hex() == "d7719fd62a0063badd71243788f126512355b6f765c18d3401b4b61cebd7965f"
    assert schema.decode(schema.encode(shard)) == shard


def test_digest_of_an_event_is_that_of_the_documentation() -> None:
    closed = {
        "round": 1, "maskVersion": 0, "importance": False, "reason": "DEADLINE", "deltaShards": 2,
        "importanceShards": 0, "encoding": "FLOAT32", "closedAt": 11500, "previousDigest": bytes([4] * 32),
        "contributors": [{"agentId": "a", "weight": 20, "submissionDigest": bytes([5] * 32)}],
        "eventsDigest": bytes.fromhex(EVENTS), "maskDigest": bytes([6] * 32),
        "aggregatesDigest": bytes.fromhex(AGGREGATES), "digest": b""}
    found = read_schema("LedgerEntry").event_digest("demo", "RoundClosed", closed)
    assert found.hex() == "8bca60147ce06aabf373ffcbfef9a18268708e6e4026f19cf86ec13fddad3590"


@pytest.mark.parametrize(("encoding", "values", "written", "read"), [
    ("INT8", [-63.5, 1.25, 0.8], "0000003f810202", [-63.5, 1, 1]),
    ("INT4", [-3.5, 1.25, -0.8], "0000003f290e", [-3.5, 1, -1]),
    ("INT4", [0] * 256 + [7], "000000000000803f" + "00" * 128 + "07", [0] * 256 + [7])])
def test_quantised_bytes_are_those_of_java(encoding: str, values: list[float], written: str, read: list[float]) -> None:
    assert encode_values(np.array(values, np.float32), encoding).hex() == written
    assert decode_values(bytes.fromhex(written), encoding, len(values)).tolist() == read


def test_values_survive_their_encodings() -> None:
    values = np.array([0, 1, -2.5, 3e38, 1.00390625, 1.01171875], np.float32)
    assert np.array_equal(decode_values(encode_values(values, "FLOAT32"), "FLOAT32", len(values)), values)
    halves = decode_values(encode_values(values, "BFLOAT16"), "BFLOAT16", len(values))
    assert np.array_equal(halves[[0, 1, 2, 4, 5]], np.array([0, 1, -2.5, 1, 1.015625], np.float32))


def test_every_nan_has_the_same_digest() -> None:
    assert real(-math.nan) == real(math.nan) != integer(0)


def test_a_run_with_a_setting_of_a_newer_version_is_refused(root: Path, bundle: Path) -> None:
    lines = (root / "schemas/src/main/resources/io/coppice/schemas/released-schemas.txt").read_text().splitlines()
    today = json.loads([line for line in lines if '"name":"TrainingRun"' in line][-1].split(" ", 1)[1])
    optional = {f"{record}.{name}" for record, fields in Schema(1, json.dumps(today))._fields.items()
                for name, field in fields.items() if "default" in field}
    assert optional == KNOWN_SETTINGS, "implement a new setting or refuse it in 'unsupported', and then list it"

    training = next(field["type"] for field in today["fields"] if field["name"] == "training")
    training["fields"].append({"name": "clipping", "type": "double", "default": 0.0})
    newer = Schema(2, json.dumps(today))
    log = types.SimpleNamespace(own_schema=lambda topic: newer, schema_of=lambda value: newer)
    with (bundle / "runs-0.avro").open("rb") as file:
        definition = {**next(fastavro.reader(file))["value"], "createdAt": 0}

    def first_fault(clipping: float) -> str:
        definition["training"]["clipping"] = clipping
        run = read_run(log, types.SimpleNamespace(value=newer.encode(definition), partition=0, timestamp=0))
        return next(run_faults(run, None, False))[0]

    assert "does not know LocalTraining.clipping; upgrade" in first_fault(0.5)
    assert "it is open" in first_fault(0.0)
