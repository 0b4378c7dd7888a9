"""Records of the log as dicts: Avro, tensors and content digests. docs/log-format.md describes them."""

import hashlib
import io
import json
import math
import struct
from collections.abc import Iterator
from typing import Any

import fastavro
import numpy as np
import numpy.typing as npt

Record = dict[str, Any]
Floats = npt.NDArray[np.float32]
Flags = npt.NDArray[np.bool_]
Arrays = list[npt.NDArray[Any]]

HEADER_BYTES = 5  # a zero byte, and the id of the schema
LARGEST_CODE = {"INT8": 127, "INT4": 7}
GROUP = 256  # quantised values that share a scale
WIDEST_INT16_SUM = 512  # in learning rates; so no operator can make the unit of blinded values coarse

# A digest covers the fields in the order of the schema, except in these records.
ORDER = {
    "RoundClosed": [
        "round", "maskVersion", "importance", "reason", "deltaShards", "importanceShards", "encoding", "closedAt",
        "previousDigest", "contributors", "eventsDigest", "maskDigest", "aggregatesDigest", "unblindings", "unit",
        "voided", "deltasDigest", "factors"],
    "MaskPublished": [
        "runId", "version", "effectiveRound", "origin", "layers", "activeParameters", "density", "decision", "cost",
        "figures", "probeDensity"],
}
NEVER = {"AggregateShard.digest", "CheckpointShard.digest", "RunFinished.digest", "UpdateSubmitted.signature"}

# It leaves out fields that have their default, except for these, which are older than that rule.
ALWAYS = {
    "LocalTraining.learningRateDecay", "PruningPolicy.importance", "TrainingRun.shardValues",
    "TrainingRun.checkpointEvery", "RunFinished.previousDigest", "RunFinished.eventsDigest",
    "RunFinished.aggregatesDigest", "UpdateSubmitted.proposedMask"}
FLAGGED = {"CostCoefficients.fleetQuantile", "MaskPublished.decision"}  # a 0, or a 1 and the value
UNNAMED = {"MaskPublished.cost"}


# ---- Content digests


def integer(value: int) -> bytes:
    return struct.pack(">q", value)


def real(value: float) -> bytes:
    return struct.pack(">d", math.nan if math.isnan(value) else value)


def octets(value: bytes) -> bytes:
    return integer(len(value)) + value


def text(value: str) -> bytes:
    return octets(value.encode())


def digest(name: str, *content: bytes) -> bytes:
    """Digest of values that are not a record."""
    return hashlib.sha256(text("coppice." + name) + b"".join(content)).digest()


def short(name: str) -> str:
    """The name of a type without its namespace."""
    return name.rsplit(".", 1)[-1]


def named_event(record: Record) -> Record:
    """An event is a pair: the short name of its type, and its fields."""
    if isinstance(record.get("event"), tuple):
        name, event = record["event"]
        record["event"] = short(name), event
    return record


class Schema:
    """Reads, writes and digests the records of one type."""

    def __init__(self, schema_id: int, json_text: str) -> None:
        # Timestamps stay milliseconds.
        self._schema = json.loads(json_text.replace('"logicalType"', '"means"'))
        self._avro = fastavro.parse_schema(self._schema)
        self._header = b"\0" + schema_id.to_bytes(HEADER_BYTES - 1, "big")
        self._fields: dict[str, dict[str, Record]] = {}
        self._collect(self._schema)

    def _collect(self, part: Any) -> None:
        if isinstance(part, dict):
            if part.get("type") == "record":
                self._fields[short(part["name"])] = {field["name"]: field for field in part["fields"]}
            part = list(part.values())
        if isinstance(part, list):
            for inner in part:
                self._collect(inner)

    def has(self, name: str) -> bool:
        """Whether it has a record with this name. The schemas of an older relay lack some."""
        return name in self._fields

    def decode(self, value: bytes, newest: "Schema | None" = None) -> Record:
        """Reads a record. The newest schema adds the defaults of fields that are missing in older ones."""
        record = fastavro.schemaless_reader(
            io.BytesIO(value[HEADER_BYTES:]), self._avro, newest._avro if newest else None,
            return_record_name=True, return_record_name_override=True)
        assert isinstance(record, dict)
        return named_event(record)

    def changed(self, value: Any, kind: Any = None) -> Iterator[str]:
        """The optional fields that do not have their default, also in inner records. Such as Privacy.epsilon."""
        kind = kind or self._schema
        if isinstance(kind, list):
            kind = next(option for option in kind if option != "null")
        if isinstance(value, list):
            yield from (name for item in value for name in self.changed(item, kind["items"]))
        elif isinstance(value, dict):
            record = short(kind if isinstance(kind, str) else kind["name"])
            for name, field in self._fields[record].items():
                if "default" in field and value[name] != field["default"]:
                    yield f"{record}.{name}"
                yield from self.changed(value[name], field["type"])

    def encode(self, record: Record) -> bytes:
        out = io.BytesIO(self._header)
        out.seek(HEADER_BYTES)
        # The library writes other defaults itself, but has those of bytes as text.
        defaults = {
            name: field["default"].encode("latin-1")
            for name, field in self._fields[short(self._schema["name"])].items()
            if field["type"] == "bytes" and "default" in field}
        fastavro.schemaless_writer(out, self._avro, {**defaults, **record})
        return out.getvalue()

    def digest(self, record: Record) -> bytes:
        """The content digest of a record."""
        name = short(self._schema["name"])
        return digest(name, self._content(name, record))

    def event_digest(self, run_id: str, name: str, event: Record) -> bytes:
        """The content digest of an event of the ledger."""
        return digest(name, text(run_id), self._content(name, event))

    def _content(self, name: str, record: Record) -> bytes:
        fields = self._fields[name]
        written = (field for field in ORDER.get(name, fields) if field in fields)  # older schemas have fewer
        return b"".join(self._field(name, fields[field], record) for field in written)

    def _field(self, record_name: str, field: Record, record: Record) -> bytes:
        name = f"{record_name}.{field['name']}"
        if name in NEVER:
            return b""
        default = field.get("default")
        value = record.get(field["name"], default)
        if isinstance(value, bytes) and isinstance(default, str):
            default = default.encode("latin-1")
        if "default" not in field or name in ALWAYS:
            return self._value(field["type"], value)
        if name in FLAGGED:
            return integer(0) if value is None else integer(1) + self._value(field["type"], value)
        if value == default:
            return b""
        heading = b"" if name in UNNAMED else integer(-1) + text(field["name"])
        return heading + self._value(field["type"], value)

    def _value(self, kind: Any, value: Any) -> bytes:
        if value is None:
            return integer(-1)
        if isinstance(kind, list):
            kind = next(option for option in kind if option != "null")
        if isinstance(value, list):
            return integer(len(value)) + b"".join(self._value(kind["items"], item) for item in value)
        if isinstance(value, dict):
            return self._content(short(kind if isinstance(kind, str) else kind["name"]), value)
        if isinstance(value, str):
            return text(value)
        if isinstance(value, bytes):
            return octets(value)
        return real(value) if isinstance(value, float) else integer(value)


# ---- Tensors


def update_encoding(run: Record, kind: str) -> str:
    """The encoding of a definition's updates, for the kind DELTA or IMPORTANCE."""
    bits = run["encoding"].get("bits")
    if kind != "DELTA" or not bits:
        return str(run["encoding"][kind.lower()])
    if not run["privacy"]:
        return f"INT{bits}"
    rates = run["privacy"]["range"] / run["training"]["learningRate"]
    return "INT16" if rates * len(run["trustedKeys"]) <= WIDEST_INT16_SUM else "INT32"


def quantised(values: Floats, encoding: str) -> bytes:
    """A scale for each group of finite values, then the nearest multiples of it."""
    most = LARGEST_CODE[encoding]
    scales = np.maximum.reduceat(np.abs(values), np.arange(0, len(values), GROUP)) / np.float32(most)
    divisors = np.where(scales == 0, np.float32(1), scales).repeat(GROUP)[:len(values)]
    codes = np.rint(values / divisors).clip(-most, most).astype(np.int8)
    if encoding == "INT4":
        codes = np.pad(codes, (0, len(codes) % 2))
        codes = codes[::2] & 15 | codes[1::2] << 4
    return bytes(scales.astype("<f4").tobytes() + codes.tobytes())


def encode_values(values: Floats, encoding: str) -> bytes:
    if encoding in LARGEST_CODE:
        return quantised(values.astype(np.float32), encoding)
    if encoding == "FLOAT32":
        return values.astype("<f4").tobytes()
    bits = values.astype("<f4").view("<u4").astype(np.uint64)
    return ((bits + 0x7FFF + (bits >> 16 & 1)) >> 16).astype("<u2").tobytes()  # to nearest, ties to even


def decode_values(data: bytes, encoding: str, count: int) -> Floats:
    if encoding in LARGEST_CODE:
        scales = np.frombuffer(data, "<f4", math.ceil(count / GROUP))
        codes = np.frombuffer(data, np.int8, offset=scales.nbytes)
        if encoding == "INT4":
            codes = np.stack([codes << 4 >> 4, codes >> 4], axis=1).ravel()
        values: Floats = codes[:count] * scales.repeat(GROUP)[:count]
        return values
    if encoding == "FLOAT32":
        return np.frombuffer(data, "<f4")
    return (np.frombuffer(data, "<u2").astype("<u4") << 16).view("<f4")


def joined(shards: list[Record]) -> Floats:
    """The vector that was cut into these shards."""
    return np.concatenate([
        decode_values(shard["values"], shard.get("encoding", "FLOAT32"), shard["valueCount"]) for shard in shards])
