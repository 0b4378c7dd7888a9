"""Which runs a partner takes part in. The operator defines runs, so every partner applies these rules."""

import re
from collections.abc import Iterator

from coppice.partner import Partner, public_bytes
from coppice.records import Record
from coppice.run import Run
from coppice.trainer import Trainer

LEAST_SAMPLES = 50
NEEDS_SAMPLES = f"a private run needs {LEAST_SAMPLES}, or the sum could show them"
OWN_LOTS = f"So take care yourself: change at least {LEAST_SAMPLES} samples at once, or sums could show them."
LEAST_STEP, LARGEST_STEP = 0.001, 0.5
LARGEST_SERVER_RATE, LARGEST_ADAM_RATE = 2, 0.1
LARGEST_DECAY = 0.03
LEAST_BATCH = 100  # for a learning rate of 1
MOST_UNEVEN = 100  # weights are the root of this
WIDEST_RANGE = 1000  # of a learning rate, that a parameter may change in a round


# A sentence for the partner, and a word for the operator, who must not learn anything about the data.
Fault = tuple[str, str]


def run_faults(run: Run, partner: Partner, open_runs: bool) -> Iterator[Fault]:
    """Why neither agent nor keeper take part in a run."""
    if run.unknown:
        yield f"this package does not know {', '.join(sorted(run.unknown))}; upgrade to the operator's version", "LOG"
    if run.is_private:
        if run.partners[partner.name] != public_bytes(partner.key):
            yield f"it knows {partner.name} by another key; ask the operator for a new run", "KEYS"
        may_lack_one = run.definition["privacy"]["quorum"] < len(run.partners)
        if partner.name not in run.keepers and may_lack_one and not run.has_differential_privacy:
            yield "its sums may lack a partner, and it has neither noise nor your keeper", "CONSENT"
        faults = (noise_faults(run.definition) if run.has_differential_privacy
                  else sum_faults(run.definition, run.last_round))
        yield from ((fault, "CONSENT") for fault in faults)
    elif not open_runs:
        yield "it is open, so everybody could read your updates; allow that with open_runs=True", "PRIVACY"
    yield from ((fault, "NETWORK") for fault in unsupported(run.definition))


def trainer_faults(run: Run, trainer: Trainer) -> Iterator[Fault]:
    """Why a network or its data do not fit a run. If they do, the trainer is arranged for it."""
    if fault := trainer.arrange(run.definition["model"]["tensors"]):
        yield fault, "NETWORK"
    if fault := trainer.prepare(run.definition):
        yield fault, "DATA"
        return
    if run.definition["pruning"]["policy"] != "none" and not trainer.prunes:
        yield "it prunes the network, which your client cannot; define it with pruning.policy=none", "NETWORK"
    if run.definition["training"]["classWeights"] and not trainer.knows_classes:
        yield ("rare classes count more in it, which needs a loss= and one class per sample; define it with"
               " training.class-weights=false"), "NETWORK"
    if run.definition["training"].get("weights") == "SAMPLES" and trainer.samples is None:
        yield "updates count by the number of samples in it; define it without training.weights", "NETWORK"
    if fault := trainer.rehearse():
        yield fault, "NETWORK"
    if run.has_differential_privacy:  # it does not hide a refusal, so none may depend on the values of records
        if fault := trainer.record_fault():
            yield fault, "NETWORK"
    elif run.is_private:
        if fault := too_few(trainer.private_samples()):
            yield fault, "SAMPLES"
        yield from ((fault, "DATA") for fault in trainer.private_faults())


def too_few(samples: int | None) -> str | None:
    is_enough = samples is None or samples >= LEAST_SAMPLES
    return None if is_enough else f"you can use only {samples} samples; {NEEDS_SAMPLES}"


def unsupported(run: Record) -> Iterator[str]:
    """What Coppice's own agents can do, but this package cannot."""
    decisions = run["pruning"]["decisions"]
    encodings = {run["encoding"][part] for part in ("delta", "importance", "aggregate")}
    if run.get("algorithm") not in (None, "fedavg", "dpsgd"):
        yield f"this package does not have the algorithm {run['algorithm']}"
    if not run["model"]:
        yield "it has a network of Coppice; define it with --model and the file that coppice.save has written"
    if run["initialPruning"]:
        yield "it starts with initial pruning; define it with pruning.initial=false"
    if decisions and decisions["upload"] not in ("NOTHING", "IMPORTANCE"):
        yield f"its policy {run['pruning']['policy']} was removed; use another one"
    if run["pruning"]["importanceShare"]:
        yield "agents upload only a part of the importance; define it without encoding.importance-share"
    if not run["privacy"] and not encodings <= {"FLOAT32", "BFLOAT16"}:
        yield "this package knows only the encodings float32 and bfloat16"
    bits, privacy = run["encoding"].get("bits", 0), run["privacy"]
    if bits not in ((0, 4, 8) if not privacy else (0, 8) if privacy.get("epsilon") is None else (0,)):
        yield f"encoding.bits is {bits}, which this package does not have for such a run"


def noise_faults(definition: Record) -> Iterator[str]:
    """Settings that the noise does not cover. Coppice never defines them."""
    training, privacy, decisions = definition["training"], definition["privacy"], definition["pruning"]["decisions"]
    rate = training["learningRate"]
    allowed = {
        "run": re.fullmatch(r"[a-z0-9-]+", definition["runId"]),
        "privacy.epsilon": 0.1 <= privacy["epsilon"] <= 10,
        "rounds": definition["rounds"] >= 1,
        "training.local-steps": training["localSteps"] == 1,
        "training.batch": training["batchSize"] == 1,
        "training.learning-rate": 0.001 <= rate <= 10 and 0 < training["learningRateDecay"] <= 1,
        "privacy.range": rate > 0 and 1 <= privacy["range"] / rate <= 100_000,
        "pruning.policy": not decisions or decisions["upload"] == "NOTHING",
        "training.weights": training["weights"] == "EQUAL",
        "evaluation.mode": definition["evaluation"]["mode"] == "CENTRAL",
    }
    yield from (f"its setting {key} does not fit privacy.epsilon" for key, holds in allowed.items() if not holds)


def sum_faults(definition: Record, last_round: int) -> Iterator[str]:
    """Settings with which sums could show single people."""
    training, privacy = definition["training"], definition["privacy"]
    used = training["localSteps"] * training["batchSize"]
    if used < LEAST_SAMPLES:
        yield f"it uses only {used} samples of an agent; {NEEDS_SAMPLES}"
    if definition["participation"]["participants"] is not None:
        yield "it does not ask all agents in every round, so two sums could show what one agent adds"
    rate, server = training["learningRate"], training["serverLearningRate"]
    optimiser = training["serverOptimiser"]
    model = definition["model"]
    weights = model["tensors"][0]["shape"] if model and model["onnx"] else []
    image = definition["architecture"]["inputShape"][1:]
    begins_with_convolution = any(size < whole for size, whole in zip(weights[2:], image, strict=False))
    if optimiser != "PLAIN" and not begins_with_convolution:
        yield "sums could show single samples in it; define it with training.server-optimiser=plain"
    largest = LARGEST_ADAM_RATE if optimiser == "ADAM" else LARGEST_SERVER_RATE
    if not LEAST_STEP <= server <= largest:
        yield (f"its training.server-learning-rate is {server:.3g}; in a private run it must be from {LEAST_STEP} to"
               f" {largest}, or the sum could show single samples")
    factor = 1 if optimiser == "ADAM" else server  # Adam's steps have the server's size, whatever agents send
    first, last = rate * max(1, factor), rate * factor * training["learningRateDecay"] ** last_round
    if last < LEAST_STEP or first > LARGEST_STEP:
        yield (f"its learning rate goes from {first:.3g} to {last:.3g}; in a private run it must be from {LEAST_STEP}"
               f" to {LARGEST_STEP}, or sums could show what one agent adds")
    if rate > training["batchSize"] / LEAST_BATCH:
        yield (f"its training.batch is {training['batchSize']}; in a private run it must be at least {LEAST_BATCH}"
               " times training.learning-rate, or the sum could show single samples")
    if training.get("weightDecay", 0) > LARGEST_DECAY:
        yield f"its training.weight-decay is above {LARGEST_DECAY}, so the model could hardly move"
    shares = definition["data"]["shares"] if training["classWeights"] and definition["data"] else []
    if shares and max(shares) > MOST_UNEVEN * min(shares):
        yield (f"a class is more than {MOST_UNEVEN} times as frequent as another, so the sum could show samples of a"
               " rare one; define it with training.class-weights=false")
    if not 1 <= privacy["range"] / training["learningRate"] <= WIDEST_RANGE:
        yield f"privacy.range is {privacy['range']:.3g}, which does not fit the learning rate"
