"""Runs examples/resnet in five ways, and plots accuracy against a partner's bytes. Needs Linux,
torchvision and matplotlib.

    python tests/benchmarks/resnet.py RESULTS CIFAR-10

RESULTS gets the plot, and keeps finished runs, so the same command resumes. The runs take about an
hour on two cores.
"""

import pathlib
import re
import sys
from functools import partial

import matplotlib.pyplot as plt

from harness import EVALUATED, HOME, PARTNERS, Trial, cached
from meters import Proxy, free_port

RUNS = {
    "a quarter of the channels": "--pruning none --narrow",
    "magnitude": "--pruning magnitude",
    "dense": "--pruning none",
    "dense, 3 rounds": "--pruning none --rounds 3",
    "prunefl": "--pruning prunefl",
}


def measure(trial, data, options):
    """Counts a partner's bytes in both directions, with TLS, from its first contact with the host."""
    link = trial.enter_context(Proxy(free_port()))
    network = ["--port", link.server_port, "--proxy", f"http://{link.address}"]
    command = [sys.executable, "-u", HOME / "examples/resnet/run", "--dir", "out", "--data", data, *network]
    example = trial.start(*command, *options.split(), PYTHONPATH=HOME / "python")
    example.wait_for("coppice run watch")
    megabytes = {}  # by round

    def traffic():
        return (sum(link.up) + sum(link.down)) / len(PARTNERS) / 1e6

    def has_ended():
        # When the first partner has trained a round, all have downloaded the round before.
        for name in PARTNERS:
            for number in re.findall(r"round (\d+) \(", (trial.directory / f"out/{name}.log").read_text()):
                if int(number) - 1 not in megabytes:
                    megabytes[int(number) - 1] = traffic()
        return example.printed("resnet is verified")

    example.wait_until(has_ended, "was not verified")
    example.finish()
    return {
        "curve": [(megabytes.get(int(it[1]), traffic()), float(it[2])) for _, it in example.printed(EVALUATED)],
        "file, MB": (trial.directory / "out/north.npz").stat().st_size / 1e6,
        "minutes": example.lines[-1][0] / 60,
        "output": [line for _, line in example.lines],
    }


def measure_in_new_trial(data, options):
    with Trial() as trial:
        return measure(trial, data, options)


def main(results, data):
    results = pathlib.Path(results)
    results.mkdir(exist_ok=True)
    plt.rcParams["svg.fonttype"] = "none"
    figure, axis = plt.subplots(figsize=(7, 4), layout="constrained")
    for name, options in RUNS.items():
        run = cached(results / f"{name}.json", partial(measure_in_new_trial, pathlib.Path(data).resolve(), options))
        megabytes, accuracies = zip(*run["curve"], strict=True)
        axis.plot(megabytes, accuracies, marker="o", markersize=4, label=name)
        print(f"{name}: {accuracies[-1]:.3f} for {megabytes[-1]:.0f} MB, a file of {run['file, MB']:.1f} MB",
              flush=True)
    axis.set(xlabel="MB that one partner has sent and received", ylabel="test accuracy", xlim=(0, None))
    axis.grid(color="0.92")
    axis.legend(loc="lower right", frameon=False)
    figure.savefig(results / "resnet.svg", metadata={"Date": None})


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) == 3 else sys.exit(__doc__)
