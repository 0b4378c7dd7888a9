#!/usr/bin/env python3
"""Times a training step at several densities, beside dense PyTorch. Needs PyTorch, matplotlib,
torchvision for resnet18, and 10 GB of memory.

All contestants take turns, so that a noisy machine slows them alike. Each figure is the least wall
time of its turns. Coppice's includes a fifth of loading the model and collecting the update.
"""

import argparse
import math
import subprocess
import sys
import time
from pathlib import Path

import matplotlib.pyplot as plt

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE / "peers"))
import pytorch_step  # noqa: E402

STEPS = 5  # as in ModelBenchmark
SMALL_NETWORK_SECONDS = 15  # Java needs this long to compile the kernels
GREY = "#808890"  # readable on light and dark pages


def measure(network, options):
    """Returns Coppice's milliseconds by threads and density, and PyTorch's if it has the network."""
    ours = {threads: dict.fromkeys(options.densities, math.inf) for threads in options.threads}
    step = pytorch_step.training_step(network) if network in pytorch_step.NETWORKS else None
    theirs = []
    command = [HERE / "run", "steps", network]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as java:
        turns, end = 0, time.monotonic() + SMALL_NETWORK_SECONDS
        while turns < options.turns or time.monotonic() < end:
            turns += 1
            for threads, times in ours.items():
                for density in times:
                    print(density, threads, options.importance, file=java.stdin, flush=True)
                    answer = java.stdout.readline() or sys.exit(f"Coppice could not train {network}.")
                    times[density] = min(times[density], float(answer))
                if step:
                    start = time.perf_counter()
                    for _ in range(STEPS):
                        step()
                    theirs.append((time.perf_counter() - start) * 1000 / STEPS)
    return ours, min(theirs, default=None)


def label(threads):
    return f"Coppice, {threads} thread{'s' if threads > 1 else ''}"


def plot(results, file):
    colours = ("text.color", "axes.labelcolor", "axes.edgecolor", "xtick.color", "ytick.color")
    plt.rcParams.update({**dict.fromkeys(colours, GREY), "svg.fonttype": "none"})
    figure, panels = plt.subplots(
        1, len(results), figsize=(3.2 * len(results), 3.2), squeeze=False, layout="constrained")
    for panel, (network, (ours, theirs)) in zip(panels[0], results.items(), strict=True):
        for threads, times in ours.items():
            panel.plot(list(times), list(times.values()), marker=".", label=label(threads))
        if theirs:
            panel.axhline(theirs, color=GREY, linestyle="--", label="dense PyTorch, 1 thread")
        panel.set(title=Path(network).stem, xlabel="density", ylabel="milliseconds per step", xlim=0, ylim=0)
        panel.spines[["top", "right"]].set_visible(False)
    figure.legend(*panels[0][0].get_legend_handles_labels(), loc="outside lower center", ncols=3, frameon=False)
    figure.savefig(file, transparent=True, metadata={"Date": None})


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("networks", nargs="+", help="built-in networks or ONNX files")
    parser.add_argument("--densities", nargs="+", type=float, default=[0.02, 0.1, 0.19, 0.3, 1])
    parser.add_argument("--threads", nargs="+", type=pytorch_step.positive, default=[1, 2])
    parser.add_argument("--turns", type=pytorch_step.positive, default=5)
    parser.add_argument("--importance", action="store_true", help="Coppice also collects all gradients, as for PruneFL")
    parser.add_argument("--plot", metavar="FILE.svg")
    options = parser.parse_args()

    print(f"Milliseconds per step on {pytorch_step.cpu_name()}, with PyTorch {pytorch_step.torch.__version__}")
    results = {}
    for network in options.networks:
        ours, theirs = results[network] = measure(network, options)
        print(f"\n{Path(network).stem + ' at density':32}", *(f"{density:8}" for density in options.densities))
        for threads, times in ours.items():
            print(f"{label(threads):32}", *(f"{millis:8.1f}" for millis in times.values()), flush=True)
        if theirs:
            print(f"Dense PyTorch, 1 thread: {theirs:.1f}", flush=True)
    if options.plot:
        plot(results, options.plot)


if __name__ == "__main__":
    main()
