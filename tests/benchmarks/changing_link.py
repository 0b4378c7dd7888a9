"""Slows all links in mid-run, lets them recover, and compares measured with fixed costs. Needs Linux and matplotlib.

    python3 tests/benchmarks/changing_link.py RESULTS [SEED ...]

Three agents train LeNet-5 on the digits, each through a relay and its own proxy. They are not told about the change.
RESULTS gets the plot of the first seed, and keeps finished runs, so the same command resumes. A run takes 15 minutes.
"""

import itertools
import json
import pathlib
import statistics
import sys
from functools import partial

import matplotlib.pyplot as plt

from harness import DIGITS, EVALUATED, OURS, PARTNERS, Trial, cached, start_host
from meters import ThinLink

FAST, SLOW = 10e6, 64e3  # bits per second
EVERY = 25  # rounds between two decisions
FALL, RECOVERY, ROUNDS = 40, 150, 201
COSTS = ["measured", "paper"]


def printed_json(trial, *command):
    program = trial.start(OURS, *command, "--json")
    program.finish()
    program.reader.join()
    return [json.loads(line) for _, line in program.lines]


def train(trial, cost):
    """Returns the figures of each round."""
    own = [trial.digits_of(name) for name in PARTNERS]
    _, port = start_host(trial, OURS, DIGITS)
    links = [trial.enter_context(ThinLink(port, FAST)) for _ in PARTNERS]
    for name, data, link in zip(PARTNERS, own, links, strict=True):
        proxy = {"HTTPS_PROXY": f"http://{link.address}", "NO_PROXY": "", "no_proxy": ""}
        trial.start(OURS, "agent", f"{name}.invitation", "--data", data, "--http-port", 0, **proxy)
    settings = f"--no-privacy --agents 3 --model lenet5 --pruning prunefl --rounds {ROUNDS}"
    settings += f" --seed {trial.seed} --set cost={cost}"
    run = trial.start(OURS, "run", "start", "--watch", *settings.split())
    for number in range(0, ROUNDS, 5):
        run.wait_for(rf"^round {number}\b")
        for link in links:
            link.bytes_per_second = (SLOW if FALL <= number < RECOVERY else FAST) / 8
    trial.start(OURS, "audit", "verify").finish()
    masks = [record["value"] for record in printed_json(trial, "tail", "masks")]
    accuracies = {int(match[1]): float(match[2]) for _, match in run.printed(EVALUATED)}
    closed = [it["timestamp"] / 1e3 for it in printed_json(trial, "tail", "rounds") if "closedAt" in json.dumps(it)]
    rounds = []
    for number, (start, end) in enumerate(itertools.pairwise(closed)):
        mask = [it for it in masks if it["effectiveRound"] <= number][-1]
        speed = mask["cost"] and mask["cost"]["profile"]["bytesPerSecond"] * 8 / 1e3
        accuracy = accuracies.get(number)
        rounds.append({"seconds": end - start, "density": mask["density"], "kbit/s": speed, "accuracy": accuracy})
    return rounds


def measure(cost, seed):
    with Trial(seed, ROUNDS) as trial:
        return train(trial, cost)


def print_medians(cost, runs):
    """One line for the rounds under each mask, including the upload for the next decision."""
    for first in range(1, ROUNDS, EVERY):
        parts = [run[first : first + EVERY] for run in runs]
        seconds = statistics.median(statistics.mean(it["seconds"] for it in part) for part in parts)
        density, accuracy = (statistics.median(part[-1][key] for part in parts) for key in ("density", "accuracy"))
        print(f"{cost}, from round {first}: {seconds:.2f} s per round, density {density:.3f}, accuracy {accuracy:.4f}")


def plot(runs, file):
    plt.rcParams["svg.fonttype"] = "none"
    figure, axes = plt.subplots(3, sharex=True, figsize=(7, 5), layout="constrained")
    titles = {"kbit/s": "kbit/s behind\nthe mask", "density": "density", "seconds": "seconds\nper round"}
    for axis, (key, title) in zip(axes, titles.items(), strict=True):
        axis.axvspan(FALL, RECOVERY, color="0.92", label="links at 64 kbit/s")
        for cost, run in runs.items():
            axis.plot([it[key] for it in run], drawstyle="steps-post", label=f"cost={cost}")
        axis.set_ylabel(title)
    axes[0].set_yscale("log")
    axes[1].set_ylim(bottom=0)
    axes[2].set_xlabel("round")
    figure.legend(*axes[1].get_legend_handles_labels(), loc="outside upper center", ncols=3, frameon=False)
    figure.savefig(file, metadata={"Date": None})


def main(results, *seeds):
    results = pathlib.Path(results)
    results.mkdir(exist_ok=True)
    runs = {
        cost: [cached(results / f"{cost}-{seed}.json", partial(measure, cost, seed)) for seed in seeds or (0, 1, 2)]
        for cost in COSTS
    }
    for cost in COSTS:
        print_medians(cost, runs[cost])
    plot({cost: runs[cost][0] for cost in COSTS}, results / "changing-link.svg")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 1 else sys.exit(__doc__)
