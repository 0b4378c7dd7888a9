"""Compares the default pruning of private runs with --pruning none: score, upload and ONNX file.

    python3 tests/benchmarks/pruning.py DATA RESULTS

DATA has tables/NAME (docs/results.md) and cifar10. RESULTS keeps the demos' reports, so the same command resumes.
"""

import json
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

HOME = Path(__file__).resolve().parents[2]
SEEDS = 1, 2, 3
POLICIES = {"default": [], "none": ["--pruning", "none"]}


def demos(data):
    """The options of each set. Those of 'housing' keep its four regions apart."""
    sets = {name: [data / "tables" / name, "--agents", 3] for name in ("adult", "credit", "turbofan")}
    sets["housing"] = [data / "tables/housing", "--partition", "by:site"]
    sets["digits"] = [HOME / "data/mnist", "--agents", 3]
    sets["cifar10"] = [data / "cifar10", "--agents", 3, "--model", "lenet5"]
    return {name: ["demo", "--privacy", "--rounds", 50, "--data", *own] for name, own in sets.items()}


def final(report, *options):
    if not report.exists():
        print(f"Training for {report} ...", file=sys.stderr)
        with tempfile.TemporaryDirectory() as log:
            command = [HOME / "coppice", *options, "--dir", log, "--report", report]
            subprocess.run(map(str, command), stdout=subprocess.DEVNULL, check=True)
    return json.loads(report.read_text())["final"]


def main(data, results):
    results.mkdir(parents=True, exist_ok=True)
    print("| | score | with `--pruning none` | an agent's upload | ONNX file |\n|---|---|---|---|---|")
    for name, options in demos(data).items():
        pruned, dense = (
            [final(results / f"{name}-{policy}-{seed}.json", *options, *own, "--seed", seed) for seed in SEEDS]
            for policy, own in POLICIES.items()
        )
        metric = next(key for key in ("auc", "r2", "accuracy") if key in pruned[0])
        scores = [[run[metric] for run in runs] for runs in (pruned, dense)]
        upload = sum(run["bytesUp"] for run in pruned) / sum(run["bytesUp"] for run in dense)
        files = [run["savings"]["rows"][-1] for run in pruned]
        small, large = (statistics.mean(file[key] for file in files) / 1000 for key in ("pruned", "unpruned"))
        cells = [f"{statistics.mean(own):.3f} ± {statistics.stdev(own):.3f}" for own in scores]
        print(f"| {name}, {metric} | {' | '.join(cells)} | {upload:.2f} | {small:.0f} of {large:.0f} kB |", flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    main(*map(Path, sys.argv[1:]))
