"""Plots how aggregators share a round, for docs/performance.md.

    tests/benchmarks/run aggregation | python3 tests/benchmarks/scaling.py > scaling.svg
"""

import sys

import matplotlib.pyplot as plt

TEXT, BUSIEST, OTHERS = "#768390", "#3f9b5a", "#9cc9a8"  # readable on light and dark pages


def main():
    rows = [words for words in map(str.split, sys.stdin) if words and words[0].isdigit()]
    if not rows:
        raise SystemExit(__doc__)
    plt.rcParams.update({"font.size": 10, "text.color": TEXT, "svg.hashsalt": "fixed"})
    figure, axes = plt.subplots(figsize=(7, 2.6), layout="constrained")
    left, centres = 0, []
    for row in rows:
        millis = [float(cell) for cell in row[3:]]
        colours = [BUSIEST] + [OTHERS] * (len(millis) - 1)
        axes.bar_label(axes.bar(range(left, left + len(millis)), millis, color=colours), fmt="%.2f")
        centres.append(left + (len(millis) - 1) / 2)
        left += len(millis) + 1
    axes.set_xticks(centres, [f"{row[1]} instance{'' if row[1] == '1' else 's'}" for row in rows])
    axes.set(yticks=[], ymargin=0.12)
    axes.set_title("CPU milliseconds of each instance, per update", loc="left", size=10, weight="bold")
    axes.tick_params(length=0, labelcolor=TEXT)
    axes.spines[:].set_visible(False)
    figure.savefig(sys.stdout.buffer, format="svg", transparent=True, metadata={"Date": None})


if __name__ == "__main__":
    main()
