"""The README's race: a private coalition on bad links. Needs a quiet Linux machine, pyarrow, Pillow and matplotlib.

    python3 tests/benchmarks/race.py FEMNIST RESULTS [CONTESTANT ...]

FEMNIST holds train.parquet and test.parquet, as in docs/research.md. Four partners without keepers train over links
of 128 kbit/s. After round 0, one of them is offline for one minute and online for two, in turn. The outage comes
first, because fast contestants would otherwise finish before it. Two keepers without data have good links.

Each contestant first tunes its local steps and then its learning rate, on fast links with seed 0. Its best settings
then race with three seeds.
RESULTS keeps finished runs, so the same command resumes. It also gets the plot, race.svg.
"""

import functools
import math
import operator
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
# With probes, the density starts lower and peaks higher. We estimate equal bytes for a whole run.
DENSITY, FIXED_DENSITY = 0.006, 0.0057
CONTESTANTS = {
    "probe": [f"--model conv2 --pruning probe --density {DENSITY}"],
    "fixed": [f"--model conv2 --pruning none --set pruning.start-density={FIXED_DENSITY}"],
    "small": ["--model tiny --pruning none", "--model lenet5 --pruning none"],
    "magnitude": [f"--model conv2 --pruning magnitude --density {DENSITY}"],
    "unpruned": ["--model conv2 --pruning none"],
}
# A private run allows a learning rate of at most a hundredth of the batch size, and probes need six rounds.
LOCAL_STEPS, LEARNING_RATES, TOTAL_STEPS, FEWEST_ROUNDS = [300, 900, 100], [0.1, 0.2, 0.05], 2400, 6
RULES = f"--quorum 3 --data operator.npz --set evaluation.every=1 --set evaluation.patience=0 {COMMON}"
# A contestant that would take longer runs on fast links, and its time is calculated.
LONGEST_SECONDS = 3600
TESTED = r"^round \d+.*?(?<!balanced )accuracy (\d\.\d+)"
FINISHED = "Run race is finished"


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
    while not is_over.is_set():
        with link.cut():
            is_over.wait(OFFLINE_SECONDS)
        is_over.wait(ONLINE_SECONDS)


def train(data, options, is_thin, limit=None):
    """Trains until the last target. Returns each round's accuracy with what it has cost so far.

    With a 'limit', it stops once the calculated seconds exceed that. Without one, it also returns the cost of the final
    verification, which lasts until the partners have tested the model on their data. Bytes are those of the steady
    partner that has moved most.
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
        while not curve or (curve[-1]["accuracy"] < TARGETS[-1] and (limit is None or calculated(curve[-1]) < limit)):
            run.wait_until(lambda: run.printed(TESTED)[len(curve):] or run.printed(FINISHED), "has no result")
            if not (news := run.printed(TESTED)[len(curve):]):
                break
            if is_thin and not curve:
                background(come_and_go, links[-1], is_over)
            curve.append(spent() | {"seconds": news[0][0], "accuracy": float(news[0][1][1])})
        if limit is not None:
            return {"curve": curve, "verification": {"seconds": 0, "up": 0, "down": 0}}
        trial.start(OURS, "run", "finish", "race")  # it fails if that was the last round anyway
        run.wait_for(FINISHED)
        at_finish = spent()
        for partner in partners[:-1]:
            partner.wait_for(r"is now the \w+ model of race")
        return {"curve": curve, "verification": {key: value - at_finish[key] for key, value in spent().items()}}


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


def run_once(data, results, options, seed, is_thin, limit=None):
    kind = ("thin" if is_thin else "fast") + ("" if limit is None else "-trial")
    file = f"{options} --seed {seed} {kind}.json".replace("--", "").replace(" ", "_")
    run = cached(results / file, lambda: train(data, f"{options} --seed {seed}", is_thin, limit))
    print(f"{file}:", *(minutes([cost_to(it, run, measured if is_thin else calculated)]) for it in TARGETS), flush=True)
    return run


def tune(run, networks):
    """Returns the best options, and their run."""
    tried = {}

    def attempt(network, steps, rate):
        rounds = max(FEWEST_ROUNDS, TOTAL_STEPS // steps)
        options = f"{network} --local-steps {steps} --rounds {rounds} --learning-rate {rate}"
        # A setting is stopped once it is clearly behind the best one.
        limit = 1.25 * min((cost_to(TARGETS[-1], it, calculated) for it in tried.values()), default=math.inf)
        tried[options] = run(options, SEEDS[0], False, limit)
        return rank(tried[options])

    for network in networks:
        ranks = {steps: attempt(network, steps, LEARNING_RATES[0]) for steps in LOCAL_STEPS}
        for rate in LEARNING_RATES[1:]:
            attempt(network, min(ranks, key=ranks.get), rate)
    return min(tried.items(), key=lambda it: rank(it[1]))


def race(run, name):
    """Tunes and races one contestant. Returns its options, its runs, and how to time them."""
    options, trial = tune(run, CONTESTANTS[name])
    is_thin = calculated(trial["curve"][-1]) < LONGEST_SECONDS
    return options, [run(options, seed, is_thin) for seed in SEEDS], measured if is_thin else calculated


def check_formula(run, finishers):
    """Repeats the slowest of the measured runs on fast links, and compares the times."""
    real = [(cost_to(TARGETS[1], runs[0], measured), options) for options, runs, by in finishers if by is measured]
    if real:
        seconds, options = max(real)
        guess = cost_to(TARGETS[1], run(options, SEEDS[0], False), calculated)
        print(f"'{options}' took {minutes([seconds])} minutes to {TARGETS[1]}. The formula says {minutes([guess])}.")


def minutes(seconds):
    median, least, most = (f"{of(seconds) / 60:.1f}".replace("inf", "never") for of in (statistics.median, min, max))
    return median if least == most else f"{median} ({least}–{most})"


def print_table(finishers):
    columns = [*(f"minutes to {it:.2f}" for it in TARGETS), "of which verification", f"MB up, down to {TARGETS[1]}"]
    print("\n| | options |", " | ".join(columns), "|")
    print("|---" * (2 + len(columns)) + "|")
    for name, (options, runs, measure) in finishers.items():
        times = [[cost_to(it, run, measure) for run in runs] for it in TARGETS]
        times.append([measure(run["verification"]) for run in runs])
        up, down = (statistics.median(cost_to(TARGETS[1], run, operator.itemgetter(way)) for run in runs) / 1e6
                    for way in ("up", "down"))
        cells = [minutes(it) + "*" * (measure is calculated) for it in times]
        print(f"| {name} | {options} | {' | '.join(cells)} | {up:.2f}, {down:.2f} |")
    print("\nMedians and ranges of three seeds. An asterisk marks a calculated time. MB are those of one partner.")


def plot(finishers, file):
    import matplotlib.pyplot as plt

    figure, axes = plt.subplots(figsize=(7, 3.6), layout="constrained")
    for number, (name, (_, runs, measure)) in enumerate(finishers.items()):
        for run in runs:
            axes.plot([(measure(it) + measure(run["verification"])) / 60 for it in run["curve"]],
                      [it["accuracy"] for it in run["curve"]], ".-" if measure is measured else ".--",
                      color=f"C{number}", linewidth=1, label=name if run is runs[0] else None)
    axes.set(xscale="log", xlabel="minutes, with the final verification", ylabel="test accuracy", ylim=(0.55, 0.85))
    axes.xaxis.set_major_locator(plt.LogLocator(subs=(1, 2, 5)))
    axes.xaxis.set_major_formatter("{x:g}")
    axes.grid(alpha=0.3)
    axes.legend()
    figure.savefig(file)


def main(data, results, *names):
    results = pathlib.Path(results)
    results.mkdir(exist_ok=True)
    run = functools.partial(run_once, pathlib.Path(data), results)
    finishers = {name: race(run, name) for name in names or CONTESTANTS}
    print_table(finishers)
    plot(finishers, results / "race.svg")
    check_formula(run, finishers.values())


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 2 and set(sys.argv[3:]) <= set(CONTESTANTS) else sys.exit(__doc__)
