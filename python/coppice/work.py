"""What an agent does on its data in a round."""

import time
import zlib
from dataclasses import dataclass

import numpy as np

from coppice.labels import TestsOwnData, check_labels
from coppice.model import Snapshot, run_tensors
from coppice.noise import Budget
from coppice.partner import Partner
from coppice.privacy import Blinder, limit, sensitivity, unit, width
from coppice.records import Floats, Record, encode_values, update_encoding
from coppice.refused import Refused
from coppice.relay import ROUND_CLOSED, Log, RelayError
from coppice.run import Run
from coppice.trainer import Trainer, Work
from coppice.update import submit


@dataclass(frozen=True)
class Asked:
    """A round that waits for this agent."""

    opened: Record
    start: Snapshot
    basis: Record
    keepers: dict[str, Record]
    bytes_read: int  # since the start


def class_weights(run: Record) -> list[float] | None:
    """How much a sample of each class counts. The mean over all samples is 1, which keeps the step size."""
    if not run["training"]["classWeights"]:
        return None
    shares = np.array(run["data"]["shares"])
    weights: list[float] = (shares.sum() / np.sqrt(shares).sum() / np.sqrt(shares)).tolist()
    return weights


def distorting_weights(run: Record) -> list[float] | None:
    """The factors on the model's odds. With noise, clipping has already undone most of the class weights."""
    return None if (run.get("privacy") or {}).get("epsilon") else class_weights(run)


def decay(run: Record, number: int, parameters: Floats) -> Floats:
    """What weight decay takes from each parameter in a round. Biases and normalisations do not decay."""
    training = run["training"]
    rate = training["learningRate"] * training["learningRateDecay"] ** number
    share = min(0.1, training.get("weightDecay", 0) * training["localSteps"] * rate)
    shapes = [tensor["shape"] for tensor in run_tensors(run)]
    shares = np.array([share * (len(shape) > 1) for shape in shapes], np.float32)
    return parameters * shares.repeat([int(np.prod(shape)) for shape in shapes])


class LocalWork:
    """Trains, and sends the updates."""

    def __init__(self, log: Log, run: Run, partner: Partner, trainer: Trainer) -> None:
        self.log = log
        self.run = run
        self.partner = partner
        self.trainer = trainer
        self.samples = trainer.samples  # as the agent declares them when it joins
        self.importance = np.zeros(0, np.float32)
        self.bytes_read = 0  # when it was asked before

    @property
    def weight(self) -> int:
        """How much an update counts in the mean."""
        training = self.run.definition["training"]
        if training.get("weights") == "SAMPLES" and self.samples:
            return self.samples
        return int(training["localSteps"] * training["batchSize"])

    def answer(self, asked: Asked) -> None:
        training, number = self.run.definition["training"], asked.start.round
        earlier = self.run.definition["model"].get("from")
        if number == 0 and earlier and isinstance(self.trainer, TestsOwnData):
            check_labels(self.log, earlier, self.trainer, asked.start.active())
        begin = time.monotonic()
        seed = [self.run.definition["seed"] % 2**63, zlib.crc32(self.partner.agent.encode())]
        trained = self.trainer.train(Work(
            number, training["localSteps"], training["batchSize"],
            training["learningRate"] * training["learningRateDecay"] ** number,
            asked.start.active(), asked.start.mask, None if self.run.is_private else seed, self._needs_gradients(),
            class_weights(self.run.definition),
            sensitivity(self.run.definition, number) if self.run.has_differential_privacy else None))
        seconds = time.monotonic() - begin
        if not np.isfinite(trained.delta).all():
            raise Refused(
                f"Round {number + 1} of run {self.run.id}: the training diverged. Look for missing values in your"
                " data. If there are none, a lower training.learning-rate may help.", "DATA")
        delta = trained.delta
        if training.get("weightDecay") and not self.run.has_differential_privacy:
            delta = delta - decay(self.run.definition, number, asked.start.parameters)
        vectors = {
            "DELTA": delta[asked.start.mask],
            "IMPORTANCE": self._upload(trained.gradients, asked.opened["importance"])}
        statement = {
            "round": number,
            "agentId": self.partner.agent,
            "maskVersion": asked.start.mask_version,
            "weight": self.weight,
            "basis": asked.basis,
        }
        if self.run.is_private:
            blinder = Blinder(self.run.definition, self.run.digest, number, self.partner.agent, asked.keepers)
            statement["blinding"] = {"start": asked.start.digest(), "encapsulations": blinder.encapsulations}
            if self.run.has_differential_privacy:
                Budget(self.partner.directory).spend(self.run, asked.keepers, number)
                vectors["DELTA"] = self._within_range(number, vectors["DELTA"])
            self._warn_of_range(number, vectors["DELTA"])
        else:  # in a private run, these would tell something about the data
            statement |= {"trainLoss": trained.loss or 0.0, "trainSeconds": seconds}

        def encode(kind: str, shard: int, part: slice) -> bytes:
            values = vectors[kind][part]
            return blinder.blind(kind, shard, values) if self.run.is_private else encode_values(
                values, update_encoding(self.run.definition, kind))

        lengths = {kind: len(vector) for kind, vector in vectors.items()}
        try:
            sent = submit(self.log, self.run, self.partner.key, statement, lengths, encode)
        except RelayError as e:
            if e.status != ROUND_CLOSED:
                raise
            print(f"Round {number + 1} of run {self.run.id} closed before your update was sent.", flush=True)
            return
        self.log.write([(self.run.place("metrics"), self.run.id, {"runId": self.run.id, "event": (
            "io.coppice.schemas.AgentRound",
            {"round": number, "agentId": self.partner.agent, "trainSeconds": statement.get("trainSeconds", 0.0),
             "bytesUp": sent, "bytesDown": asked.bytes_read - self.bytes_read})})])
        self.bytes_read = asked.bytes_read
        loss = "" if trained.loss is None else f"loss {trained.loss:.4f}, "
        print(
            f"Round {number + 1} of {self.run.last_round + 1}: {loss}{asked.start.density:.0%} of the weights"
            f" ({self.run.id})", flush=True)

    def _needs_gradients(self) -> bool:
        """Whether mask decisions need the gradients of pruned weights."""
        decisions = self.run.definition["pruning"]["decisions"]
        return bool(decisions) and decisions["upload"] != "NOTHING"

    def _within_range(self, number: int, numbers: Floats) -> Floats:
        """The values of whole numbers. Within the range, a float holds them exactly."""
        one = unit(self.run.definition, "DELTA", number)
        self._warn_of_range(number, numbers * np.float32(one))
        most = np.float32(self.run.definition["privacy"]["range"] // one)
        values: Floats = np.clip(numbers, -most, most) * np.float32(one)
        return values

    def _warn_of_range(self, number: int, delta: Floats) -> None:
        run = self.run.definition
        most = run["privacy"]["range"]
        if width(run, "DELTA") == 2:
            one = unit(run, "DELTA", number)
            most = limit(run, "DELTA") // len(run["trustedKeys"]) * one
            if 0 < np.abs(delta).max() < one:  # a client's own optimiser may ignore the run's learning rate
                print(
                    f"Round {number + 1}: your changes are smaller than their rounding, {one:g}; ask the operator for"
                    " a run with encoding.bits=0.", flush=True)
        clipped = int((np.abs(delta) > most).sum())
        if clipped:
            print(
                f"Round {number + 1}: {clipped} of {len(delta)} changes were larger than privacy.range, which is"
                f" {most:g}, and were clipped.", flush=True)

    def _upload(self, gradients: Floats, needed: bool) -> Floats:
        """What the next mask decision needs, if the round asks for it."""
        pruning, training = self.run.definition["pruning"], self.run.definition["training"]
        nothing = np.zeros(0, np.float32)
        if not pruning["decisions"]:
            return nothing
        if pruning["decisions"]["upload"] == "NOTHING":
            return nothing
        if pruning["importance"] == "LAST_ROUND" or not len(self.importance):
            self.importance = np.zeros_like(gradients)
        self.importance += gradients**2 * np.float32(training["localSteps"] * training["batchSize"])
        if not needed:
            return nothing
        upload, self.importance = self.importance, nothing
        return upload
