"""Plots an agent's download against the size of the fleet, for docs/performance.md.

    tests/benchmarks/run traffic | python3 tests/benchmarks/traffic.py > traffic.svg
"""

import sys

import matplotlib.pyplot as plt

TEXT = "#768390"  # readable on light and dark pages
WAYS = {"direct": ("directly from Kafka", "#3f9b5a"), "relay": ("through the relay", "#4c8dd6")}
COLUMNS = {"kB until its first update": 3, "kB per round": 5}


def main():
    rows = [words for words in map(str.split, sys.stdin) if words[2:3] == ["agent"]]
    if not rows:
        raise SystemExit(__doc__)
    plt.rcParams.update({"font.size": 10, "text.color": TEXT, "svg.hashsalt": "fixed"})
    figure, panels = plt.subplots(1, 2, figsize=(7, 2.8), layout="constrained")
    fleets = sorted({int(row[0]) for row in rows})
    for axes, (title, column) in zip(panels, COLUMNS.items()):
        for way, (label, colour) in WAYS.items():
            points = [(int(row[0]), int(row[column]) / 1e3) for row in rows if row[1] == way]
            axes.plot(*zip(*points), "o-", label=label, color=colour)
        records = {int(row[0]): int(row[column + 1]) / 1e3 for row in rows}
        axes.plot(fleets, [records[agents] for agents in fleets], "--", label="records alone", color=TEXT)
        axes.set(xscale="log", ymargin=0.2)
        axes.set_ylim(bottom=0)
        axes.set_xticks(fleets, [f"{agents:,}" for agents in fleets])
        axes.set_xlabel("agents", color=TEXT)
        axes.set_title(title, loc="left", size=10, weight="bold")
        axes.tick_params(which="both", length=0, labelcolor=TEXT)
        axes.grid(axis="y", color=TEXT, alpha=0.2)
        axes.spines[:].set_visible(False)
    panels[0].legend(frameon=False)
    figure.savefig(sys.stdout.buffer, format="svg", transparent=True, metadata={"Date": None})


if __name__ == "__main__":
    main()
