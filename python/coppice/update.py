"""Writes updates: blocks of a vector, and a signed statement about them."""

import hashlib
from collections.abc import Callable

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from coppice.partner import is_signed
from coppice.records import Record, update_encoding
from coppice.relay import Log
from coppice.run import Run

# Gives the bytes of a shard: its kind, its index, and which values of the vector it has.
Encoder = Callable[[str, int, slice], bytes]


def submit(
        log: Log, run: Run, key: Ed25519PrivateKey, statement: Record, lengths: dict[str, int], encode: Encoder,
) -> int:
    """Writes an update in one transaction. Returns its bytes.

    The statement says who sends it for which round. This adds the shards. The lengths are those of the delta and of
    what the next mask decision needs.
    """
    size = run.definition["shardValues"]
    shards = []
    for kind, length in lengths.items():
        for index, start in enumerate(range(0, length, size)):
            part = slice(start, min(start + size, length))
            shards.append({
                "kind": kind,
                "shard": index,
                "encoding": update_encoding(run.definition, kind),
                "valueCount": part.stop - part.start,
                "values": encode(kind, index, part),
            })
    statement = {
        "trainLoss": 0.0,
        "trainSeconds": 0.0,
        "proposedMask": None,
        **statement,
        "runId": run.id,
        "payloadBytes": sum(len(shard["values"]) for shard in shards),
        "shards": [
            {**{name: shard[name] for name in ("kind", "shard", "valueCount")},
             "sha256": hashlib.sha256(shard["values"]).digest()}
            for shard in shards],
    }
    digest = log.own_schema("submissions").digest(statement)
    statement["signature"] = key.sign(digest)
    counts = {kind: sum(shard["kind"] == kind for shard in shards) for kind in lengths}
    records = [
        (f"updates-{shard['shard'] % log.partitions['updates']}",
         f"{run.id}/{shard['kind'].lower()}/{shard['shard']}",
         {**{name: statement[name] for name in ("runId", "round", "agentId", "maskVersion", "weight")},
          **shard,
          "submission": digest,
          "deltaShards": counts["DELTA"],
          "importanceShards": counts["IMPORTANCE"]})
        for shard in shards]
    purpose = "" if statement.get("unblinds") else f"run={run.id}&round={statement['round']}"
    return log.write([*records, (run.place("submissions"), run.id, statement)], purpose)


def submissions(log: Log, run: Run, since: int, keys: dict[str, bytes]) -> dict[bytes, Record]:
    """What these agents have submitted since a time, by content digest. Others may write in their names."""
    found = {}
    for entry in log.read(log.offsets([run.place("submissions")], since), run.id):
        submission = log.decode_or_ignore(entry) if entry.key == run.id else None
        if submission:
            digest = log.schema_of(entry.value).digest(submission)
            if is_signed(digest, submission["signature"], keys.get(submission["agentId"], b"")):
                found[digest] = submission
    return found
