#!/usr/bin/env python3
"""Recomputes private rounds from docs/privacy-protocol.md and docs/log-format.md alone.

    private_round.py vectors.json      keys, pads, blinded updates and unblindings of the test vectors
    private_round.py BUNDLE [ROUND]    a round of a run that 'coppice audit export' has written; needs no key

Needs Python 3.9 and the package cryptography (Debian: python3-cryptography).
"""
import hashlib
import hmac
import json
import math
import pathlib
import struct
import sys

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PublicKey
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.serialization import load_der_private_key, load_der_public_key

import ml_kem

KINDS = ("DELTA", "IMPORTANCE")
WIDTH = {"INT16": 2, "INT32": 4, "INT64": 8}
LIMIT = {"INT16": 1 << 14, "INT32": 1 << 30, "INT64": 1 << 62}
IN_VECTORS = {"DELTA": "INT32", "IMPORTANCE": "INT64"}
UPLOAD_UNIT = 2.0 ** -32


# Content digests

def integer(value): return struct.pack(">q", value)
def real(value): return struct.pack(">d", value)
def octets(value): return integer(len(value)) + value
def text(value): return octets(value.encode("utf-8"))
def sha256(content): return hashlib.sha256(content).digest()
def digest(name, *content): return sha256(text("coppice." + name) + b"".join(content))


# Numbers: lists of integers, little-endian in bytes

def numbers(data, encoding):
    size = WIDTH[encoding]
    return [int.from_bytes(data[at:at + size], "little", signed=True) for at in range(0, len(data), size)]


def wrapped(value, encoding):
    modulus = 1 << 8 * WIDTH[encoding]
    value %= modulus
    return value - modulus if value >= modulus // 2 else value


def total(encoding, parts): return [wrapped(sum(values), encoding) for values in zip(*parts)]
def floats(values): return struct.pack(f"<{len(values)}f", *values)


def single(value): return struct.unpack("<f", floats([value]))[0]


def int8(values):
    values = [single(value) for value in values]
    scales = [single(max(map(abs, values[at:at + 256])) / 127) for at in range(0, len(values), 256)]
    codes = [round(single(value / (scales[at // 256] or 1))) for at, value in enumerate(values)]
    return floats(scales) + struct.pack(f"{len(codes)}b", *codes)


def delta_unit(reach, agents):
    return 2.0 ** math.ceil(math.log2(reach * agents / LIMIT["INT32"]))


def encode(values, encoding, unit, agents):
    most = LIMIT[encoding] // agents
    return [max(-most, min(most, round(value / unit))) for value in values]


def unblinded(encoding, summed, unit, contributors):
    if any(abs(value) > LIMIT[encoding] for value in summed):
        return [0.0] * len(summed)
    return [value * unit / contributors if encoding != "INT64" else value * UPLOAD_UNIT for value in summed]


# Pads

def hkdf_extract(salt, secret): return hmac.digest(salt or bytes(32), secret, "sha256")
def hkdf_expand(secret, info): return hmac.digest(secret, info + b"\x01", "sha256")  # 32 bytes


def dh_kem(private, encapsulation):
    shared = private.exchange(X25519PublicKey.from_public_bytes(encapsulation))
    return dh_secret(shared, encapsulation, public_bytes(private.public_key()))


def dh_secret(shared, encapsulation, receiver):
    """RFC 9180, section 4.1, with X25519 and HKDF-SHA256."""
    suite = b"KEM" + (0x0020).to_bytes(2, "big")
    secret = hkdf_extract(b"", b"HPKE-v1" + suite + b"eae_prk" + shared)
    length = (32).to_bytes(2, "big")
    return hkdf_expand(secret, length + b"HPKE-v1" + suite + b"shared_secret" + encapsulation + receiver)


def public_bytes(key):
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
    return key.public_bytes(Encoding.Raw, PublicFormat.Raw)


def pad(vectors, agent, keeper, encapsulation, kind, values):
    keys = {name: bytes.fromhex(vectors["keepers"][keeper][name])
            for name in ("x25519", "x25519Private", "mlKem", "mlKemPrivate")}
    classical = dh_kem(load_der_private_key(keys["x25519Private"], None), encapsulation[:32])
    quantum_safe = ml_kem.decapsulate(keys["mlKemPrivate"][-2400:], encapsulation[32:])
    secret = hkdf_extract(b"", classical + quantum_safe)
    context = digest(
        "PadSecret", octets(bytes.fromhex(vectors["definition"])), integer(vectors["round"]), text(agent), text(keeper),
        octets(keys["x25519"]), octets(keys["mlKem"]), octets(encapsulation))
    key = hkdf_expand(secret, digest("Pad", octets(context), text(kind), integer(vectors["shard"])))
    stream = Cipher(algorithms.AES(key), modes.CTR(bytes(16))).encryptor()
    return numbers(stream.update(bytes(values * WIDTH[IN_VECTORS[kind]])), IN_VECTORS[kind])


def check_vectors(vectors):
    agents = len(vectors["updates"])
    for kind, name in zip(KINDS, ("delta", "upload")):
        unit = delta_unit(vectors["range"], agents) if kind == "DELTA" else UPLOAD_UNIT
        encoding, blinded, unblindings = IN_VECTORS[kind], [], []
        pads = {}
        for agent, update in vectors["updates"].items():
            values = encode(update[name], encoding, unit, agents)
            for keeper, encapsulation in update["encapsulations"].items():
                pads[agent, keeper] = pad(
                    vectors, agent, keeper, bytes.fromhex(encapsulation), kind, len(values))
            blinded.append(total(encoding, [values] + [pads[agent, keeper] for keeper in vectors["keepers"]]))
            assert blinded[-1] == numbers(bytes.fromhex(update["blinded " + name]), encoding), (agent, name)
        for keeper, published in vectors["keepers"].items():
            own = total(encoding, [pads[agent, keeper] for agent in vectors["updates"]])
            unblindings.append([wrapped(-value, encoding) for value in own])
            assert unblindings[-1] == numbers(bytes.fromhex(published["unblinds " + name]), encoding), (keeper, name)
        result = unblinded(encoding, total(encoding, blinded + unblindings), unit, agents)
        assert floats(result).hex() == vectors["aggregated " + name], name
        print(f"{name}: {len(blinded)} blinded updates, {len(unblindings)} unblindings and their sum are right")


# Bundles: Avro object container files without compression

class Avro:
    def __init__(self, path):
        self.data, self.at, self.named = path.read_bytes(), 4, {}
        meta = self.read({"type": "map", "values": "bytes"})
        self.sync, self.at = self.data[self.at:self.at + 16], self.at + 16
        self.schema = json.loads(meta["avro.schema"])
        self.collect(self.schema)

    def collect(self, schema):
        """Finds the named types, which a schema writes out once. Their last names are unique."""
        if isinstance(schema, list):
            for part in schema:
                self.collect(part)
        elif isinstance(schema, dict):
            if "name" in schema and schema["type"] in ("record", "enum"):
                self.named[schema["name"]] = schema
            for part in schema.values():
                if isinstance(part, (dict, list)):
                    self.collect(part)

    def records(self):
        while self.at < len(self.data):
            count, _ = self.number(), self.number()
            for _ in range(count):
                yield self.read(self.schema)
            assert self.data[self.at:self.at + 16] == self.sync
            self.at += 16

    def take(self, size):
        self.at += size
        return self.data[self.at - size:self.at]

    def number(self):
        value = shift = 0
        while True:
            byte = self.data[self.at]
            self.at += 1
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value >> 1 ^ -(value & 1)

    def read(self, schema):
        if isinstance(schema, list):
            return self.read(schema[self.number()])
        kind = schema["type"] if isinstance(schema, dict) else schema
        if isinstance(kind, (dict, list)):
            return self.read(kind)
        if kind == "record":
            value = {field["name"]: self.read(field["type"]) for field in schema["fields"]}
            return {**value, "_": schema["name"]}
        if kind == "enum":
            return schema["symbols"][self.number()]
        if kind in ("array", "map"):
            items = []
            while count := self.number():
                if count < 0:
                    count, _ = -count, self.number()
                for _ in range(count):
                    name = self.read("string") if kind == "map" else None
                    items.append((name, self.read(schema["items" if kind == "array" else "values"])))
            return dict(items) if kind == "map" else [item for _, item in items]
        if kind == "null":
            return None
        if kind in ("int", "long"):
            return self.number()
        if kind == "boolean":
            return self.take(1) == b"\x01"
        if kind in ("float", "double"):
            return struct.unpack("<f" if kind == "float" else "<d", self.take(4 if kind == "float" else 8))[0]
        if kind in ("bytes", "string"):
            value = self.take(self.number())
            return value.decode() if kind == "string" else value
        return self.read(self.named[kind.rsplit(".", 1)[-1]])


def submission_digest(s):
    content = [
        text(s["runId"]), integer(s["round"]), text(s["agentId"]), integer(s["maskVersion"]), integer(s["weight"]),
        real(s["trainLoss"]), real(s["trainSeconds"]), integer(s["payloadBytes"]), integer(len(s["shards"]))]
    for shard in s["shards"]:
        content += [text(shard["kind"]), integer(shard["shard"]), integer(shard["valueCount"]), octets(shard["sha256"])]
    if s["blinding"]:
        content += [integer(-1), text("blinding"), octets(s["blinding"]["start"])]
        content += [integer(len(s["blinding"]["encapsulations"]))] + [octets(e) for e in s["blinding"]["encapsulations"]]
    if s["unblinds"]:
        content += [integer(-1), text("unblinds"), octets(s["unblinds"])]
    basis = s.get("basis")  # in an open run
    if basis:
        content += [integer(-1), text("basis")] + [octets(basis[part]) for part in ("definition", "closed", "mask", "deltas")]
        content += [integer(basis["firstRound"]), octets(basis["firstModel"])]
    return digest("UpdateSubmitted", *content)


def named_digest(run, event):
    content = [text(run), integer(event["round"]), text(event["reason"]), integer(len(event["contributors"]))]
    for contributor in event["contributors"]:
        content += [text(contributor["agentId"]), integer(contributor["weight"]), octets(contributor["submissionDigest"])]
    return digest("ContributorsNamed", *content, integer(event["namedAt"]))


def check_bundle(bundle, wanted):
    manifest = json.loads((bundle / "manifest.json").read_text())
    topics = {}
    for file in manifest["files"]:
        partition = int(file["name"].rsplit("-", 1)[1].split(".")[0])
        for entry in Avro(bundle / file["name"]).records():
            topics.setdefault(file["topic"], {})[partition, entry["offset"]] = entry["value"]
    run = next(iter(topics["runs"].values()))
    assert run["privacy"], "The run is not private."
    events = [entry["event"] for entry in topics["rounds"].values()]
    closed = [event for event in events if event["_"] == "RoundClosed"]
    closed = closed[-1] if wanted is None else next(event for event in closed if event["round"] == wanted)
    if closed.get("dropped"):
        sys.exit(f"Round {closed['round']} was dropped, so it has no sum; choose another one.")
    named = next(e for e in events if e["_"] == "ContributorsNamed" and e["round"] == closed["round"])
    assert named["contributors"] == closed["contributors"]

    keys = {trusted["agentId"]: trusted for trusted in run["trustedKeys"]}
    partners = {partner["name"]: partner["publicKey"] for partner in run["privacy"]["partners"]}
    summands = {c["agentId"]: c["submissionDigest"] for c in closed["contributors"]}
    for agent in summands:
        until = keys[agent]["vouchedUntil"]
        voucher = digest(
            "Voucher", text(agent), octets(keys[agent]["publicKey"]), integer(until))
        check(partners[keys[agent]["partner"]], keys[agent]["voucher"], voucher)
    summands.update({u["keeper"]: u["submissionDigest"] for u in closed["unblindings"]})
    submitted = {}
    for submission in topics["submissions"].values():
        sender, content = submission["agentId"], submission_digest(submission)
        if summands.get(sender) == content:
            check(partners[sender] if sender in partners else keys[sender]["publicKey"], submission["signature"], content)
            submitted[sender] = submission
    assert submitted.keys() == summands.keys()
    opened = next(e for e in events if e["_"] == "RoundOpened" and e["round"] == closed["round"])
    for keeper in set(run["privacy"]["keepers"]) - set(opened.get("absentKeepers", [])):
        assert submitted[keeper]["unblinds"] == named_digest(run["runId"], named)

    shards = 0
    for topic in ("aggregates", "importance"):
        for (partition, _), aggregate in topics.get(topic, {}).items():
            if aggregate["round"] == closed["round"]:
                check_aggregate(aggregate, partition, topics["updates"], submitted, closed)
                shards += 1
    assert shards == closed["deltaShards"] + closed["importanceShards"]
    print(f"round {closed['round']}: {len(closed['contributors'])} blinded updates and {len(closed['unblindings'])}"
          f" unblindings give all {shards} shards of the aggregate, bit for bit")


def check(key, signature, content):
    try:
        load_der_public_key(key).verify(signature, content)
    except InvalidSignature:
        sys.exit("A signature is wrong.")


def check_aggregate(aggregate, partition, updates, submitted, closed):
    kind, parts = aggregate["kind"], []
    for contribution in aggregate["contributions"]:
        update = updates[partition, contribution["offset"]]
        submission = submitted[contribution["agentId"]]
        stated = next(s for s in submission["shards"] if s["kind"] == kind and s["shard"] == aggregate["shard"])
        assert update["submission"] == submission_digest(submission)
        assert stated["sha256"] == sha256(update["values"])
        parts.append(numbers(update["values"], update["encoding"]))
    assert len(parts) == len(submitted)
    encoding = update["encoding"]
    result = unblinded(encoding, total(encoding, parts), closed["unit"], len(closed["contributors"]))
    written = {"FLOAT32": floats, "INT8": int8}.get(aggregate["encoding"])
    assert not written or written(result) == aggregate["values"], (kind, aggregate["shard"])


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    path = pathlib.Path(sys.argv[1])
    if path.is_dir():
        check_bundle(path, int(sys.argv[2]) if len(sys.argv) > 2 else None)
    else:
        check_vectors(json.loads(path.read_text()))


if __name__ == "__main__":
    main()
