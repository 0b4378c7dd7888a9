"""The model of a run, as one vector, folded from the log."""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass, field

import numpy as np

from coppice.records import Flags, Floats, Record, digest, joined, octets


def start_digest(mask: bytes, values: Floats) -> bytes:
    """What agents sign about the model that they have started from."""
    return digest("StartModel", octets(mask), octets(values.astype("<f4").tobytes()))


def run_tensors(run: Record) -> list[Record]:
    """The parameters of a run's network, in the order of the vector."""
    tensors: list[Record] = run["model"]["tensors"]
    return tensors


@dataclass(frozen=True)
class Snapshot:
    """What a round starts from. Later rounds do not change it."""

    round: int
    mask_version: int
    mask: Flags
    mask_digest: bytes
    density: float  # the share of prunable weights that are active
    parameters: Floats  # pruned ones have their last value

    def active(self) -> Floats:
        """The parameters as the network has them: pruned ones are zero."""
        return np.where(self.mask, self.parameters, np.float32(0))

    def digest(self) -> bytes:
        return start_digest(self.mask_digest, self.parameters)


@dataclass
class ModelFold:
    """Adds the aggregates of closed rounds to the model. A mask applies from its effective round."""

    run: Record
    checkpoint: list[Record]  # its shards
    masks: dict[int, Record]
    closed: dict[int, Record] = field(default_factory=dict)
    aggregates: dict[int, dict[int, Record]] = field(default_factory=dict)
    deltas: bytes = b""  # digest of the aggregates that were added last

    def __post_init__(self) -> None:
        self.round: int = self.checkpoint[0]["round"]
        self.mask_version: int = self.checkpoint[0]["maskVersion"]
        self.mask = self.read_mask(self.masks[self.mask_version])
        values = joined(self.checkpoint)
        self.parameters = values[:len(self.mask)]
        has_length = long_sums(self.run) != "TAKE" and self.round > 0
        self.usual = float(values[-1]) if has_length else 0.0  # length of a sum
        self.moments = values[len(self.mask):len(values) - has_length].reshape(-1, len(self.mask))  # the optimiser's
        self.first_round = self.round
        self.first_model = start_digest(self.masks[self.mask_version]["digest"], values)
        self.learned = np.concatenate([  # running statistics of normalisations are means already
            np.full(int(np.prod(tensor["shape"])), tensor["role"] in ("WEIGHT", "BIAS"))
            for tensor in run_tensors(self.run)])

    def read_mask(self, published: Record) -> Flags:
        layers = iter(published["layers"])
        parts = []
        for tensor in run_tensors(self.run):
            size = int(np.prod(tensor["shape"]))
            bits = np.frombuffer(next(layers)["bitmap"], np.uint8) if tensor["prunable"] else None
            parts.append(np.ones(size, np.uint8) if bits is None else np.unpackbits(
                bits, bitorder="little", count=size))
        return np.concatenate(parts).astype(bool)

    def snapshot(self) -> Snapshot:
        published = self.masks[self.mask_version]
        return Snapshot(
            self.round, self.mask_version, self.mask, published["digest"], published["density"], self.parameters)

    def add(self, shard: Record) -> None:
        """Adds a shard of an aggregate. The first one in its place counts."""
        if shard["round"] >= self.round:
            self.aggregates.setdefault(shard["round"], {}).setdefault(shard["shard"], shard)

    def advance(self) -> bool:
        """Folds the next round. Returns False if something is missing."""
        self.apply_due_mask()
        closed = self.closed.get(self.round)
        if closed is None or closed["maskVersion"] != self.mask_version:
            return False
        shards = self.aggregates.get(self.round, {})
        if len(shards) < closed["deltaShards"]:
            return False
        ordered = [shards[index] for index in range(closed["deltaShards"])]
        if self.deltas and closed.get("deltasDigest", b"") not in (b"", self.deltas):
            raise ValueError(f"the aggregates of round {self.round - 1} are not those that the ledger names")
        self.deltas = hashlib.sha256(b"".join(shard["digest"] for shard in ordered)).digest()
        mean = joined(ordered)
        skips, self.usual = length_limit(self.run, self.round, mean, self.usual)
        if not skips:
            step, moments = server_step(self.run, mean, self.moments[:, self.mask], self.learned[self.mask])
            self.parameters = self.parameters.copy()  # others may still train from the old ones
            self.parameters[self.mask] += step
            self.moments = np.zeros((len(moments), len(self.mask)), np.float32)
            self.moments[:, self.mask] = moments
        del self.aggregates[self.round], self.closed[self.round]
        self.round += 1
        return True

    def apply_due_mask(self) -> None:
        due = self.masks.get(self.mask_version + 1)
        if due is None or due["effectiveRound"] != self.round:
            return
        before, self.mask, self.mask_version = self.mask, self.read_mask(due), due["version"]
        if self.run["pruning"]["regrow"] == "ZERO":
            self.parameters = np.where(self.mask & ~before, np.float32(0), self.parameters)
        self.moments = np.where(self.mask, self.moments, np.float32(0))


def newest_checkpoint(shards: Iterable[Record], masks: dict[int, Record]) -> list[Record]:
    """The shards of the newest complete checkpoint whose mask is known; none if there is no such checkpoint."""
    found: dict[tuple[int, int], dict[int, Record]] = {}
    for shard in shards:
        found.setdefault((shard["round"], shard["maskVersion"]), {}).setdefault(shard["shard"], shard)
    complete = [
        version for version, parts in found.items()
        if version[1] in masks and len(parts) == next(iter(parts.values()))["shards"]]
    return [shard for _, shard in sorted(found[max(complete)].items())] if complete else []


def long_sums(run: Record) -> str:
    """What happens to a sum that is far too long. Exact sums always count."""
    rule: str = run["training"].get("longSums", "TAKE")
    return "TAKE" if rule == "TAKE" or run["encoding"]["aggregate"] == "INT64" else rule


def length_limit(run: Record, number: int, mean: Floats, usual: float) -> tuple[bool, float]:
    """Whether a round's mean is skipped, and the usual length after it (docs/log-format.md#long-sums)."""
    rule = long_sums(run)
    if rule == "TAKE" or number < 0:
        return False, usual
    length = float(np.sqrt(np.cumsum(np.square(mean, dtype=np.float64))[-1]))  # np.sum adds in another order
    path = run["training"]["learningRate"] * run["training"]["localSteps"]
    first = path if rule == "SKIP" else length
    expected = max(usual, 0.1 * path) if usual else first
    skips = length > 5 * expected
    usual = float(np.float32(2 * expected if skips else max(length, 0.8 * usual)))
    decisions = run["pruning"]["decisions"]
    if decisions and number in range(decisions["first"], decisions["last"] + 1, decisions["every"]):
        usual = float(np.float32(max(usual, path))) if rule == "SKIP" else 0.0
    return skips, usual


def server_step(run: Record, mean: Floats, moments: Floats, learned: Flags) -> tuple[Floats, Floats]:
    """What the server's optimiser makes of the mean of a round's updates, and what it remembers."""
    training, exact = run["training"], mean.astype(np.float64)
    rate, rule = training["serverLearningRate"], training.get("serverOptimiser", "PLAIN")
    if rule == "PLAIN":
        return (rate * exact).astype(np.float32), moments
    before = moments if len(moments) else np.zeros((1 if rule == "MOMENTUM" else 2, len(mean)), np.float32)
    if rule == "MOMENTUM":
        after = (0.9 * before.astype(np.float64) + exact).astype(np.float32)
        step = rate * after[0].astype(np.float64)
    else:
        first, second = before.astype(np.float64)
        after = np.array([0.9 * first + 0.1 * exact, 0.99 * second + 0.01 * (exact * exact)], np.float32)
        step = rate * after[0].astype(np.float64) / (np.sqrt(after[1].astype(np.float64)) + 0.001)
    rounded = np.where(learned, step, exact).astype(np.float32)
    for start in range(0, len(mean), run["shardValues"]):
        block = slice(start, start + run["shardValues"])
        if not mean[block].any():  # a sum that could not be unblinded
            rounded[block], after[:, block] = 0, before[:, block]
    return rounded, after
