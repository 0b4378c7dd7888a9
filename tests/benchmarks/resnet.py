"""Runs examples/resnet in five ways, and plots accuracy against a partner's bytes. Needs pandas, torchvision and
matplotlib.

    python tests/benchmarks/resnet.py RESULTS CIFAR-10

RESULTS gets the plot, and keeps finished runs, so the same command resumes. The runs take half an
hour on two cores.
"""

import os
import pathlib
import subprocess
import sys
import tempfile
import time
from functools import partial

import matplotlib.pyplot as plt
import pandas as pd

from harness import HOME, cached

RUNS = {
    "a quarter of the channels": "--pruning none --narrow",
    "magnitude": "--pruning magnitude",
    "dense": "--pruning none",
    "dense, 3 rounds": "--pruning none --rounds 3",
    "probe": "--pruning probe",
}


def measure(data, options):
    """Counts a partner's bytes in both directions, from its first contact with the host."""
    with tempfile.TemporaryDirectory() as scratch:
        out, start = pathlib.Path(scratch, "out"), time.monotonic()
        command = [sys.executable, HOME / "examples/resnet/train.py", "--dir", out, "--data", data, *options.split()]
        subprocess.run(command, check=True, env=os.environ | {"PYTHONPATH": str(HOME / "python")})
        figures = pd.read_csv(out / "figures.csv")
        return {
            "curve": list(zip((figures.sent + figures.received) / 1e6, figures.accuracy, strict=True)),
            "sent, MB": figures.sent.iloc[-1] / 1e6,
            "received, MB": figures.received.iloc[-1] / 1e6,
            "file, MB": (out / "trained.npz").stat().st_size / 1e6,
            "minutes": (time.monotonic() - start) / 60,
        }


def main(results, data):
    results = pathlib.Path(results)
    results.mkdir(exist_ok=True)
    plt.rcParams["svg.fonttype"] = "none"
    figure, axis = plt.subplots(figsize=(7, 4), layout="constrained")
    for name, options in RUNS.items():
        run = cached(results / f"{name}.json", partial(measure, pathlib.Path(data).resolve(), options))
        megabytes, accuracies = zip(*run["curve"], strict=True)
        axis.plot(megabytes, accuracies, marker="o", markersize=4, label=name)
        print(f"{name}: {accuracies[-1]:.3f} for {run['sent, MB']:.0f} MB up and {run['received, MB']:.0f} MB down,"
              f" a file of {run['file, MB']:.1f} MB", flush=True)
    axis.set(xlabel="MB that one partner has sent and received", ylabel="test accuracy", xlim=(0, None))
    axis.grid(color="0.92")
    axis.legend(loc="lower right", frameon=False)
    figure.savefig(results / "resnet.svg", metadata={"Date": None})


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) == 3 else sys.exit(__doc__)
