"""Compares networks for small images through a host, four partners and two keepers. Needs what race.py needs, and
onnxruntime.

    python3 tests/benchmarks/slim_start.py DATA TARGET SEEDS "OPTIONS" ...

DATA holds FEMNIST as in docs/research.md, which is divided by writers, or the gzipped batches of CIFAR-10, which are
divided by Dirichlet 0.5. Each further argument has the options of one 'run start', and runs once for each of SEEDS,
such as 0,1,2. Every run is audited and exported.

The links are fast. The seconds to the accuracy TARGET are calculated for 128 kbit/s: each round takes two seconds,
the CPU time of the busiest partner, and the time of its bytes.
"""

import gzip
import math
import pathlib
import sys
import time

import numpy as np
import onnxruntime

from harness import OURS, Trial
from meters import Program
from race import BITS_PER_SECOND, PARTNERS, Contestant, found
from sparse_start import ACCURACY, COMMON, deal

RULES = (f"--quorum 3 --data operator.npz {COMMON} --set evaluation.every=1 --set evaluation.patience=0"
         " --set agents.deadline=1h --set privacy.patience=1h")
ROUND_SECONDS = 2


def deal_cifar(data: pathlib.Path, directory: pathlib.Path) -> None:
    def save(name: str, rows: np.ndarray) -> None:
        np.savez(directory / name, x=rows[:, 1:].reshape(-1, 3, 32, 32), y=rows[:, 0])

    train, test = (np.frombuffer(gzip.decompress((data / f"{name}.bin.gz").read_bytes()), np.uint8).reshape(-1, 3073)
                   for name in ("data_batch_1", "test_batch"))
    random = np.random.default_rng(0)
    shares = random.dirichlet([0.5] * len(PARTNERS), 10)
    owners = np.array([random.choice(len(PARTNERS), p=shares[label]) for label in train[:, 0]])
    for number, name in enumerate(PARTNERS):
        save(name, train[owners == number])
    save("operator", test)


def microseconds(file: pathlib.Path) -> float:
    """The quickest of 1,000 predictions in ONNX Runtime, with one thread."""
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(file, options)
    first = session.get_inputs()[0]
    sample, quickest = {first.name: np.ones([1, *first.shape[1:]], np.float32)}, math.inf
    for _ in range(1000):
        start = time.perf_counter()
        session.run(None, sample)
        quickest = min(quickest, time.perf_counter() - start)
    return 1e6 * quickest


class Coalition:
    def __init__(self, trial: Trial) -> None:
        self.trial, self.runs = trial, 0
        self.partners, self.links = found(trial, Contestant("", heap_mebibytes=2048, is_calculated=True))

    def seconds(self) -> np.ndarray:
        """What each partner has spent so far on computing, and would have spent on a thin link."""
        return np.array([partner.cpu_seconds() + 8 * (sum(link.up) + sum(link.down)) / BITS_PER_SECOND
                         for partner, link in zip(self.partners, self.links, strict=True)])

    def measure(self, options: str, target: float) -> str:
        self.runs += 1
        name, before = f"trial-{self.runs}", self.seconds()
        run = self.trial.start(OURS, *f"run start --run {name} --watch {RULES} {options}".split())
        run.wait_until(lambda: run.process.poll() is not None or max(accuracies(run), default=0) >= target, "stalls")
        reached = [number for number, accuracy in enumerate(accuracies(run), 1) if accuracy >= target]
        seconds = ROUND_SECONDS * min(reached, default=math.inf) + (self.seconds() - before).max()
        run.finish()
        for partner in self.partners:
            partner.wait_for(rf"is now the \w+ model of {name}\b|{name}\b.*(no better model|is stored|model use)")
        self.trial.start(OURS, "audit", "verify", name).wait_for("is verified")
        self.trial.start(OURS, "model", "export", name, "--out", f"{name}.onnx").finish()
        file = self.trial.directory / f"{name}.onnx"
        return (f"last accuracy {accuracies(run)[-1]:.4f}, best {max(accuracies(run)):.4f};"
                f" {seconds:.0f} s to {target} in {min(reached, default='no')} rounds;"
                f" {file.stat().st_size / 1000:.1f} kB; {microseconds(file):.1f} microseconds")


def accuracies(run: Program) -> list[float]:
    return [float(match[1]) for _, match in run.printed(ACCURACY)]


def main(data: str, target: str, seeds: str, *runs: str) -> None:
    # Watching the memory would take a sixth of two cores.
    Program.watch_memory = lambda _: None  # type: ignore[method-assign]
    folder = pathlib.Path(data).absolute()
    with Trial() as trial:
        if (folder / "train.parquet").exists():
            deal(folder, trial.directory, PARTNERS)
        else:
            deal_cifar(folder, trial.directory)
        coalition = Coalition(trial)
        for seed in seeds.split(","):
            for options in runs:
                result = coalition.measure(f"{options} --seed {seed}", float(target))
                print(f"{options}, seed {seed}: {result}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 4 else sys.exit(__doc__)
