"""The README's race: a private coalition on bad links. Needs a quiet Linux machine, pyarrow, Pillow and matplotlib.

    python3 tests/benchmarks/race.py FEMNIST RESULTS [CONTESTANT ...]

FEMNIST holds train.parquet and test.parquet, as in docs/research.md. Four partners without keepers train over links
of 128 kbit/s. After round 0, one of them is online for two minutes and offline for one, in turn. Two keepers without
data have good links.

Each contestant first tries a grid of settings on fast links, with seed 0. Its best ones then race with three seeds.
RESULTS keeps finished runs, so the same command resumes. It also gets the plot, race.svg.
"""

import itertools
import math
import pathlib
import statistics
import sys
import threading

import numpy as np

from harness import OURS, Trial, cached
from meters import Proxy, ThinLink, background, free_port
from sparse_start import COMMON, deal

PARTNERS, KEEPERS = ["a", "b", "c", "unsteady"], ["east-keeper", "west-keeper"]
BITS_PER_SECOND, ONLINE_SECONDS, OFFLINE_SECONDS = 128_000, 120, 60
TARGETS, SEEDS = [0.70, 0.75, 0.80], [0, 1, 2]
# With probes, the density starts lower and peaks higher. This fixed mask costs as many bytes in a whole run.
DENSITY, FIXED_DENSITY = 0.006, 0.0057
CONTESTANTS = {
    "prunefl": [f"--model conv2 --pruning prunefl --density {DENSITY}"],
    "fixed": [f"--model conv2 --pruning none --set pruning.start-density={FIXED_DENSITY}"],
    "small": ["--model tiny --pruning none", "--model lenet5 --pruning none"],
    "magnitude": [f"--model conv2 --pruning magnitude --density {DENSITY}"],
    "unpruned": ["--model conv2 --pruning none"],
}
TOTAL_STEPS = 2400
GRID = [f"--local-steps {steps} --rounds {TOTAL_STEPS // steps} --learning-rate {rate}"
        for steps, rate in itertools.product([300, 100], [0.1, 0.03])]
RULES = f"--quorum 3 --data operator.npz --set evaluation.every=1 --set evaluation.patience=0 {COMMON}"
# A contestant that would take longer runs on fast links, and its time is calculated.
LONGEST_SECONDS = 3600
TESTED = r"^round \d+.*?(?<!balanced )accuracy (\d\.\d+)"


def found(trial, is_thin):
    """Starts host, keepers and partners. Returns the partners and their links."""
    port = free_port()
    trial.start(OURS, "host", f"127.0.0.1:{port}").wait_for("Ctrl-C ends it")
    trial.start(OURS, "invite", *PARTNERS).finish()
    trial.start(OURS, "invite", "--keeper", *KEEPERS).finish()
    links = [trial.enter_context(ThinLink(port, BITS_PER_SECOND) if is_thin else Proxy(port)) for _ in PARTNERS]

    def join(name, *options):
        return trial.start(OURS, "join", f"{name}.invitation", "--trust-operator", *options, answers="yes\n" * 5)

    partners = [join(name, "--data", f"{name}.npz", "--no-keeper", "--proxy", f"http://{link.address}")
                for name, link in zip(PARTNERS, links, strict=True)]
    for member in [*partners, *map(join, KEEPERS)]:
        member.wait_for(r"Ready\.")
    return partners, links


def come_and_go(link, is_over):
    while not is_over.wait(ONLINE_SECONDS):
        with link.cut():
            is_over.wait(OFFLINE_SECONDS)


def train(data, options, is_thin, limit=math.inf):
    """Trains until the last target, or until the calculated seconds exceed 'limit'.

    Returns each round's accuracy with what it has cost so far, and the cost of the final verification.
    Bytes are those of the steady partner that has moved most.
    """
    with Trial() as trial:
        deal(data, trial.directory, PARTNERS)
        partners, links = found(trial, is_thin)
        is_over = threading.Event()
        trial.callback(is_over.set)

        def traffic():
            return np.array([(sum(link.up), sum(link.down)) for link in links[:-1]])

        def spent():
            up, down = (traffic() - before).max(0).tolist()
            return {"seconds": run.seconds(), "up": up, "down": down}

        before, curve = traffic(), []
        run = trial.start(OURS, *f"run start --run race --watch {RULES} {options}".split())
        while not curve or (curve[-1]["accuracy"] < TARGETS[-1] and calculated(curve[-1]) < limit):
            run.wait_until(lambda: run.printed(TESTED)[len(curve):] or run.printed("is finished"), "has no result")
            if not (news := run.printed(TESTED)[len(curve):]):
                break
            if is_thin and not curve:
                background(come_and_go, links[-1], is_over)
            curve.append(spent() | {"seconds": news[0][0], "accuracy": float(news[0][1][1])})
        else:
            trial.start(OURS, "run", "finish", "race").process.wait()  # it fails if this was the last round
        for partner in partners[:-1]:
            partner.wait_for(r"is now the \w+ model of race")
        return {"curve": curve, "verification": {key: value - curve[-1][key] for key, value in spent().items()}}


def calculated(cost):
    """The seconds on thin links, from a run on fast ones, where only computation takes time. Ignores outages."""
    return cost["seconds"] + 8 * (cost["up"] + cost["down"]) / BITS_PER_SECOND


def measured(cost):
    return cost["seconds"]


def cost_to(target, run, measure):
    """The cost of the first round with the target accuracy, and of the verification; infinite if there is none."""
    reached = (measure(it) + measure(run["verification"]) for it in run["curve"] if it["accuracy"] >= target)
    return next(reached, math.inf)


def rank(run):
    """Prefers the run that reaches more targets, and then the faster one."""
    times = [cost_to(target, run, calculated) for target in TARGETS]
    return times.count(math.inf), sum(filter(math.isfinite, times))


def race(data, results, name):
    """Tunes and races one contestant. Returns its options, its runs, how to time them, and its fast run."""

    def run(options, seed, is_thin, limit=math.inf):
        file = f"{options} --seed {seed} {'thin' if is_thin else 'fast'}.json".replace("--", "").replace(" ", "_")
        result = cached(results / file, lambda: train(data, f"{options} --seed {seed}", is_thin, limit))
        print(f"  {file}:", *(minutes([cost_to(it, result, measured if is_thin else calculated)]) for it in TARGETS),
              flush=True)
        return result

    tried = {}
    for options in map(" ".join, itertools.product(CONTESTANTS[name], GRID)):
        # A setting is stopped once it is far behind the best one.
        limit = 2 * min((cost_to(TARGETS[-1], it, calculated) for it in tried.values()), default=math.inf)
        tried[options] = run(options, SEEDS[0], False, limit)
    best = min(tried, key=lambda options: rank(tried[options]))
    is_thin = sum(map(calculated, [tried[best]["curve"][-1], tried[best]["verification"]])) < LONGEST_SECONDS
    return best, [run(best, seed, is_thin) for seed in SEEDS], measured if is_thin else calculated, tried[best]


def minutes(seconds):
    median, least, most = (f"{of(seconds) / 60:.1f}".replace("inf", "never") for of in (statistics.median, min, max))
    return median if least == most else f"{median} ({least}–{most})"


def print_table(finishers):
    print("\n| | options |", " | ".join(f"minutes to {it:.2f}" for it in TARGETS), "| MB up, down | by the formula |")
    print("|---" * (4 + len(TARGETS)) + "|")
    for name, (options, runs, measure, fast) in finishers.items():
        times = [minutes([cost_to(it, run, measure) for run in runs]) + "*" * (measure is calculated) for it in TARGETS]
        traffic = [statistics.median(cost_to(TARGETS[1], run, lambda cost, way=way: cost[way] / 1e6) for run in runs)
                   for way in ("up", "down")]
        check = ", ".join(minutes([cost_to(it, fast, calculated)]) for it in TARGETS)
        print(f"| {name} | {options} | {' | '.join(times)} | {traffic[0]:.1f}, {traffic[1]:.1f} | {check} |")
    print(f"\n* calculated. MB are one partner's, to {TARGETS[1]}. The formula is applied to seed 0 on fast links.")


def plot(finishers, file):
    import matplotlib.pyplot as plt

    figure, axes = plt.subplots(figsize=(7, 3.6), layout="constrained")
    for number, (name, (_, runs, measure, _)) in enumerate(finishers.items()):
        for run in runs:
            axes.plot([(measure(it) + measure(run["verification"])) / 60 for it in run["curve"]],
                      [it["accuracy"] for it in run["curve"]], ".-" if measure is measured else ".--",
                      color=f"C{number}", linewidth=1, label=name if run is runs[0] else None)
    axes.set(xscale="log", xlabel="minutes, with the final verification", ylabel="test accuracy", ylim=(0.5, 0.85))
    axes.xaxis.set_major_formatter("{x:g}")
    axes.grid(alpha=0.3)
    axes.legend()
    figure.savefig(file)


def main(data, results, *names):
    results = pathlib.Path(results)
    results.mkdir(exist_ok=True)
    finishers = {name: race(pathlib.Path(data), results, name) for name in names or CONTESTANTS}
    print_table(finishers)
    plot(finishers, results / "race.svg")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 2 and set(sys.argv[3:]) <= set(CONTESTANTS) else sys.exit(__doc__)
