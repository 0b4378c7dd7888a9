"""The README's race on a thin link, in which each contestant gets its best settings. Needs a quiet
Linux machine.

    python3 tests/benchmarks/race.py RESULTS

Seed 0 chooses the local steps and the server optimiser that reach accuracy 0.97 first. Only those
are repeated with other seeds. RESULTS keeps finished runs, so the same command resumes. All runs
together take half an hour.
"""

import itertools
import json
import math
import pathlib
import statistics
import sys
import urllib.request

from harness import OURS, Trial, cached

RACE = "--agents 3 --link 128kbit --rounds 200 --set evaluation.every=1 --set training.learning-rate-decay=1"
CONTESTANTS = {
    "prunefl": "compare --policies prunefl",
    # 'compare' would start this run only after the two others have finished.
    "none-warm": "demo --pruning none --set run=comparison-none-warm"
    " --set pruning.initial=true --set pruning.initial.max-rounds={warm_rounds}",
    "none": "compare --policies none",
    "tiny": "compare --policies none --model tiny",
}
SETTINGS = list(itertools.product([200, 60, 20], ["plain", "adam"]))
TARGETS = [0.95, 0.97]
SEEDS = [0, 1, 2]
LONGEST_SECONDS = 300


def follow(options, limit):
    """Runs until the last target or for `limit` seconds.

    Reads the figures from the page, which includes the warm start.
    """
    with Trial() as trial:
        program = trial.start(OURS, *f"{options} {RACE}".split())
        page, run = program.wait_for(r"(http://[^/]+)\S*?(comparison-[\w-]+)").groups()
        rounds = {}
        with urllib.request.urlopen(f"{page}/api/live?run={run}") as events:
            for news in (json.loads(line[5:]) for line in events if line.startswith(b"data:")):
                reported = news.get("details", {}).get(run, {}).get("rounds", [])
                rounds |= {it["round"]: it for it in reported if "seconds" in it}
                scored = max((number for number, it in rounds.items() if "accuracy" in it), default=-math.inf)
                curve = [it for number, it in sorted(rounds.items()) if number <= scored]
                if cost(curve, TARGETS[-1]) < math.inf or sum(it["seconds"] for it in curve) > limit:
                    warm_rounds = news["runs"][0].get("initialPruning", {}).get("localRound")
                    return {"curve": curve, "warm_rounds": warm_rounds}
    raise SystemExit(f"The run with {options} has ended too early.")


def cost(curve, target, columns=("seconds",)):
    """The sum of some columns up to the first round with the target accuracy, or infinity."""
    totals = itertools.accumulate(sum(it[column] for column in columns) for it in curve)
    return next((total for total, it in zip(totals, curve, strict=True) if it.get("accuracy", 0) >= target), math.inf)


def main(results):
    results = pathlib.Path(results)
    results.mkdir(exist_ok=True)
    warm_rounds = {}  # by seed: FedAvg's warm start takes as many steps as PruneFL's

    def race(name, settings, seed, limit=LONGEST_SECONDS):
        steps, optimiser = settings
        file = results / f"{name}-{steps}-{optimiser}-{seed}.json"
        options = CONTESTANTS[name].format(warm_rounds=warm_rounds.get(seed))
        options += " --set training.max-gradient-norm=0"  # as in the published race
        options += f" --local-steps {steps} --set training.server-optimiser={optimiser} --seed {seed}"
        run = cached(file, lambda: follow(options, limit))
        warm_rounds.setdefault(seed, run["warm_rounds"])
        print(f"  {file.stem}:", *(f"{cost(run['curve'], it):.0f} s to {it}" for it in TARGETS), sep="  ", flush=True)
        return run["curve"]

    for name in CONTESTANTS:
        seconds = {}
        for settings in SETTINGS:  # a run stops as soon as it cannot win
            limit = min([LONGEST_SECONDS, *seconds.values()])
            seconds[settings] = cost(race(name, settings, SEEDS[0], limit), TARGETS[-1])
        best = min(seconds, key=seconds.get)
        curves = [race(name, best, seed) for seed in SEEDS]
        for target in TARGETS:
            times = [cost(curve, target) for curve in curves]
            megabytes = statistics.median(cost(curve, target, ("bytesUp", "bytesDown")) for curve in curves) / 1e6
            print(f"{name} {best} to {target}: {statistics.median(times):.0f} s"
                  f" ({min(times):.0f} to {max(times):.0f}), {megabytes:.1f} MB")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) == 2 else sys.exit(__doc__)
