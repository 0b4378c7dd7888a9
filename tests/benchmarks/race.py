"""The README's race: a private coalition on bad links. Needs Linux, pyarrow, Pillow and matplotlib.

    python3 tests/benchmarks/race.py FEMNIST RESULTS [CONTESTANT ...]

FEMNIST holds train.parquet and test.parquet, as in docs/research.md. Four partners without keepers train over links
of 128 kbit/s. After round 0, one of them is offline for one minute and online for two, in turn. The outage comes
first, because fast contestants would otherwise finish before it. Two keepers without data have good links.

The unpruned Conv-2 would take hours. It runs on fast links, without outages, and its times are calculated.
RESULTS keeps finished runs, so the same command resumes. It also gets the plot, race.svg.
"""

import dataclasses
import math
import pathlib
import statistics
import sys
import threading

import numpy as np

from harness import OURS, Trial, cached
from memory import SHORTAGE, heap
from meters import Proxy, ThinLink, background, free_port
from sparse_start import ACCURACY, COMMON, deal

PARTNERS, KEEPERS = ["a", "b", "c", "unsteady"], ["east-keeper", "west-keeper"]
BITS_PER_SECOND, ONLINE_SECONDS, OFFLINE_SECONDS = 128_000, 120, 60
TARGETS, SEEDS = [0.80, 0.85], [0]
# A private run allows a learning rate of at most a hundredth of the batch size.
RULES = (f"--quorum 3 --data operator.npz --learning-rate 0.2 {COMMON}"
         " --set evaluation.every=1 --set evaluation.patience=0")
# With the defaults of one minute, a round would outlast the outage, and the quorum would have no effect.
IMPATIENCE = "--set agents.deadline=15s --set privacy.patience=15s"


@dataclasses.dataclass
class Contestant:
    options: str
    rounds: int = 8
    heap_mebibytes: int = 96  # for the dense Conv-2, 'join' demands 590
    is_calculated: bool = False


STEPS = 7200
CONTESTANTS = {
    "slim": Contestant("--model slim"),
    "narrowed": Contestant("--model conv2 --max-macs 600k"),
    "probe": Contestant("--model conv2 --pruning probe --density 0.006"),
    # Each of its rounds costs over 20 minutes on the link, so it gets fewer and longer ones.
    "unpruned": Contestant("--model conv2 --pruning none", 4, 590, is_calculated=True),
}


def found(trial, contestant):
    """Starts host, keepers and partners. Returns the partners and their links."""
    port = free_port()
    trial.start(OURS, "host", f"127.0.0.1:{port}").wait_for("Ctrl-C ends it")
    trial.start(OURS, "invite", *PARTNERS).finish()
    trial.start(OURS, "invite", "--keeper", *KEEPERS).finish()
    links = [trial.enter_context(Proxy(port) if contestant.is_calculated else ThinLink(port, BITS_PER_SECOND))
             for _ in PARTNERS]

    def join(name, *options, **environment):
        return trial.start(OURS, "join", f"{name}.invitation", "--trust-operator", "--noise=optional", *options,
                           answers="yes\n" * 30, **environment)

    limit = heap(contestant.heap_mebibytes, contestant.heap_mebibytes // 6)
    partners = [join(name, "--data", f"{name}.npz", "--no-keeper", "--proxy", f"http://{link.address}", **limit)
                for name, link in zip(PARTNERS, links, strict=True)]
    for member in [*partners, *map(join, KEEPERS)]:
        member.wait_for(r"Ready\.")
    return partners, links


def come_and_go(link, is_over):
    while not is_over.is_set():
        with link.cut():
            is_over.wait(OFFLINE_SECONDS)
        is_over.wait(ONLINE_SECONDS)


def train(data, contestant, seed):
    """Trains all rounds. Returns each round's accuracy with its cost so far, and the cost of the final verification.

    That lasts until the partners have tested the model on their data. Bytes and memory are those of the steady partner
    that has needed most. It also returns the number of sums that the audit finds without the unsteady partner.
    """
    with Trial() as trial:
        deal(data, trial.directory, PARTNERS)
        partners, links = found(trial, contestant)
        steady, is_over = partners[:-1], threading.Event()
        trial.callback(is_over.set)

        def traffic():
            return np.array([sum(link.up) + sum(link.down) for link in links[:-1]])

        def spent():
            return {"seconds": run.seconds(), "bytes": int((traffic() - before).max())}

        def has_news():
            for partner in partners:
                if partner.printed(SHORTAGE):
                    partner.fail("lacks memory")
            return len(run.printed(ACCURACY)) > len(curve)

        before, curve = traffic(), []
        options = (f"{contestant.options} --rounds {contestant.rounds} --local-steps {STEPS // contestant.rounds}"
                   f" --seed {seed} {RULES} {'--set agents.deadline=1h' if contestant.is_calculated else IMPATIENCE}")
        run = trial.start(OURS, *f"run start --run race --watch {options}".split())
        while len(curve) < contestant.rounds:
            run.wait_until(has_news, "has no result")
            if not curve and not contestant.is_calculated:
                background(come_and_go, links[-1], is_over)
            curve.append(spent() | {"accuracy": float(run.printed(ACCURACY)[len(curve)][1][1])})
        for partner in steady:
            partner.wait_for(r"is now the \w+ model of race")
        verification = {key: value - curve[-1][key] for key, value in spent().items()}
        audit = trial.start(OURS, "audit", "verify", "race")
        audit.wait_for("is verified")
        audit.finish()
        missed = sum(int(match[1]) for _, match in audit.printed(r"unsteady in (\d+) of"))
        if not missed and not contestant.is_calculated:
            print("Warning: the quorum had no effect, because the unsteady partner was back in time for every sum.")
        return {"curve": curve, "verification": verification, "missed": missed,
                "memory": max(partner.peak_rss() for partner in steady)}


def minutes(contestant, cost):
    """On fast links only computation takes time, so the bytes at the speed of a thin link are added."""
    return (cost["seconds"] + (8 * cost["bytes"] / BITS_PER_SECOND if contestant.is_calculated else 0)) / 60


def verified(run):
    """Each round's accuracy, and the cost of a run that ends with that round."""
    return [it | {key: it[key] + more for key, more in run["verification"].items()} for it in run["curve"]]


def cost_to(target, run):
    never = {"seconds": math.inf, "bytes": math.inf}
    return next((it for it in verified(run) if it["accuracy"] >= target), never)


def spread(values, digits):
    median, least, most = (f"{of(values):.{digits}f}".replace("inf", "never") for of in (statistics.median, min, max))
    return median if least == most else f"{median} ({least}–{most})"


def cells(contestant, runs):
    mark = "*" * contestant.is_calculated
    return {
        **{f"minutes to {it:.2f}": spread([minutes(contestant, cost_to(it, run)) for run in runs], 1) + mark
           for it in TARGETS},
        "of which verification": spread([minutes(contestant, run["verification"]) for run in runs], 1) + mark,
        f"MB to {TARGETS[-1]}": spread([cost_to(TARGETS[-1], run)["bytes"] / 1e6 for run in runs], 1),
        "best accuracy": spread([max(it["accuracy"] for it in run["curve"]) for run in runs], 3),
        "MB of memory": spread([run["memory"] for run in runs], 0),
        "rounds without the absent partner": spread([run["missed"] for run in runs], 0),
    }


def print_table(results):
    rows = {name: cells(CONTESTANTS[name], runs) for name, runs in results.items()}
    columns = next(iter(rows.values()))
    print("\n| |", " | ".join(columns), "|")
    print("|---" * (1 + len(columns)) + "|")
    for name, row in rows.items():
        print(f"| {name} |", " | ".join(row.values()), "|")
    print("\nMedians and ranges of the seeds. An asterisk marks a calculated time. MB are those of one partner.")


def plot(results, file):
    import matplotlib.pyplot as plt

    figure, axes = plt.subplots(figsize=(7, 3.6), layout="constrained")
    for number, (name, runs) in enumerate(results.items()):
        contestant = CONTESTANTS[name]
        for run in runs:
            axes.plot([minutes(contestant, it) for it in verified(run)], [it["accuracy"] for it in run["curve"]],
                      ".--" if contestant.is_calculated else ".-", color=f"C{number}", linewidth=1,
                      label=name if run is runs[0] else None)
    axes.set(xscale="log", xlabel="minutes, with the final verification", ylabel="test accuracy", ylim=(0.75, 0.89))
    axes.xaxis.set_major_locator(plt.LogLocator(subs=(1, 2, 5)))
    axes.xaxis.set_major_formatter("{x:g}")
    axes.grid(alpha=0.3)
    axes.legend()
    figure.savefig(file)


def race(data, folder, name, seed):
    run = cached(folder / f"{name}-{seed}.json", lambda: train(data, CONTESTANTS[name], seed))
    print(f"{name}, seed {seed}:", cells(CONTESTANTS[name], [run]), flush=True)
    return run


def main(data, folder, *names):
    data, folder = pathlib.Path(data), pathlib.Path(folder)
    folder.mkdir(exist_ok=True)
    results = {name: [race(data, folder, name, seed) for seed in SEEDS] for name in names or CONTESTANTS}
    print_table(results)
    plot(results, folder / "race.svg")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 2 and set(sys.argv[3:]) <= set(CONTESTANTS) else sys.exit(__doc__)
