"""Repeats the figures of the README, and draws its plots.

    python3 tests/benchmarks/figures.py DATA RESULTS [--flower PYTHON]

docs/results.md says what DATA holds, and what is compared. RESULTS gets results.md and the
plots. It keeps the reports of finished demos, so the same command resumes.
Needs pandas, scikit-learn, lightgbm and matplotlib.
"""

import argparse
import json
import shutil
import subprocess
import sys
import tempfile
import warnings
from pathlib import Path

import lightgbm
import matplotlib.pyplot as plt
import numpy as np
import pandas as pd
from sklearn.dummy import DummyClassifier
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression, Ridge
from sklearn.metrics import roc_auc_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

import coalition

HERE = Path(__file__).resolve().parent
PARTS = ("train", "test")
MIN_PRIVATE = 50  # samples of a site in a private run
PHOTO_SITES = 10
DIRICHLET = 0.5
THEMES = {
    "light": {"text": "#1f2328", "alone": "#8c959f", "noise": "#bf8700", "together": "#2d7d46",
              "pooled": "#7aa5d6"},
    "dark": {"text": "#e6edf3", "alone": "#7d8590", "noise": "#e3b341", "together": "#56c271",
             "pooled": "#4f7cb0"},
}
LEGEND = {
    "alone": "each site alone",
    "noise": "together, with differential privacy",
    "together": "together, without noise",
    "pooled": "all data pooled",
}
USUAL_EPSILON = 3.5  # what 'run start' chooses with the partners' default answers
MARGIN = 0.01  # scores that differ by less count as equal


def write_sites(parts, data):
    """Writes training and test rows. A site too small for a private run joins the next larger."""
    while len(rows := parts[0].site.value_counts()) > 1 and rows.min() < MIN_PRIVATE:
        smallest = list(rows.index[-2:])
        print(f"{smallest[1]} has {rows.min()} samples, and joins {smallest[0]}.")
        for part in parts:
            part["site"] = part.site.replace(smallest, "+".join(smallest))
    data.mkdir(parents=True, exist_ok=True)
    for name, part in zip(PARTS, parts):
        part.to_csv(data / f"{name}.csv", index=False)


def demo(coppice, data, report, *options):
    """Runs a demo on the sites of 'data', and returns its report."""
    if report.exists():
        print(f"{report} exists; delete it to measure again.", flush=True)
    else:
        print(f"Training for {report} ...", flush=True)
        with tempfile.TemporaryDirectory() as log, report.with_suffix(".txt").open("w") as out:
            command = [
                coppice, "demo", "--data", data, "--partition", "by:site", *map(str, options),
                "--dir", Path(log, "log"), "--report", Path(log, "report.json")]
            if subprocess.run(command, stdout=out, stderr=out).returncode:
                raise SystemExit(f"The demo has failed: see {out.name}.")
            shutil.move(Path(log, "report.json"), report)
    return json.loads(report.read_text())


def site_scores(report):
    """A row for each site, with the scores on its own test data."""
    sites = pd.DataFrame(report["sites"]).set_index("name")
    return sites[["testSamples", "metric", "alone", "together", "kept"]].rename(
        columns={"alone": "alone: network", "together": "common", "kept": "together"})


class Peers:
    """The usual tools for tables, on the columns that Coppice has used, and perhaps the site."""

    def __init__(self, data, settings, seed, with_site):
        train, test = (pd.read_csv(data / f"{name}.csv", dtype={"site": str}) for name in PARTS)
        label = settings["data.label"]
        rows = pd.concat([train, test], ignore_index=True).dropna(subset=label)
        unused = {label, *settings.get("data.ignored", "").split(", "), "site"}
        if with_site:
            unused.remove("site")
        self.x = pd.get_dummies(rows.drop(columns=unused, errors="ignore")).to_numpy(float)
        self.is_number = "data.target.mean" in settings
        self.y = rows[label].to_numpy() if self.is_number else pd.factorize(rows[label])[0]
        self.is_binary = not self.is_number and self.y.max() == 1
        self.is_train = rows.index.to_numpy() < len(train)
        self.sites = rows.site.to_numpy()
        self.seed = seed

    def score(self, model, site):
        """The score on a site's test rows; NaN if they are too few."""
        rows = (self.sites == site) & ~self.is_train
        x, y = self.x[rows], self.y[rows]
        if len(set(y)) < (2 if self.is_binary or self.is_number else 1):
            return np.nan
        if self.is_binary:
            return roc_auc_score(y, model.predict_proba(x)[:, -1])
        return model.score(x, y)

    def fit(self, tool, site=None):
        """Trains on the rows of one site, or of all."""
        rows = np.flatnonzero(self.is_train & (site is None or self.sites == site))
        if len(set(self.y[rows])) == 1:
            return DummyClassifier().fit(self.x[rows], self.y[rows])
        return tool(rows)

    def linear(self, rows):
        last = Ridge() if self.is_number else LogisticRegression(max_iter=1000)
        model = make_pipeline(SimpleImputer(), StandardScaler(), last)
        return model.fit(self.x[rows], self.y[rows])

    def trees(self, rows):
        """LightGBM's defaults on all rows. A held-out fifth first finds the number of trees."""
        stop, fit = np.split(np.random.default_rng(self.seed).permutation(rows), [len(rows) // 5])
        if not self.is_number:
            stop = stop[np.isin(self.y[stop], self.y[fit])]
        kind = lightgbm.LGBMRegressor if self.is_number else lightgbm.LGBMClassifier
        model = kind(n_estimators=2000, n_jobs=1, random_state=self.seed, verbose=-1).fit(
            self.x[fit], self.y[fit], eval_set=[(self.x[stop], self.y[stop])],
            callbacks=[lightgbm.early_stopping(50, verbose=False)])
        return model.set_params(n_estimators=model.best_iteration_).fit(self.x[rows], self.y[rows])


def table(source, work, seed, coppice):
    """Returns the scores of a table's sites, and the report of their runs without and with noise."""
    data = work / "data"
    write_sites(
        [pd.read_csv(source / f"{name}.csv.gz", dtype=str, keep_default_na=False)
         for name in PARTS], data)
    shutil.copyfile(source / "data.yaml", data / "data.yaml")
    noisy = demo(coppice, data, work / f"seed-{seed}.json", "--epsilon", 8, "--seed", seed)
    report = {**noisy["withoutNoise"], "withNoise": noisy}
    sites = site_scores(report)
    sites["epsilon 8"] = site_scores(noisy).together
    usual = demo(
        coppice, data, work / f"usual-{seed}.json", "--epsilon", USUAL_EPSILON, "--seed", seed)
    sites["noise"] = site_scores(usual).together
    # The site's name helps where sites differ, but trees can also overfit to it.
    for with_site in (False, True):
        peers = Peers(data, report["settings"], seed, with_site)
        for name, tool in (("linear", peers.linear), ("LightGBM", peers.trees)):
            pooled = peers.fit(tool)
            column = f"pooled: {name}+site" if with_site else f"pooled: {name}"
            sites[column] = [peers.score(pooled, site) for site in sites.index]
            if not with_site:
                sites[f"alone: {name}"] = [
                    peers.score(peers.fit(tool, site), site) for site in sites.index]
    return sites, report


def draw_sites(source, data, seed):
    """Divides photos among sites with uneven classes. A site's test photos have its own mix."""
    files = [sorted(source.glob(f"**/{name}/*/[!.]*")) for name in PARTS]
    if not all(files):
        raise SystemExit(f"{data.parent.name} must have photos in train/CLASS and test/CLASS.")
    random = np.random.default_rng(seed)
    labels = sorted({file.parent.name for part in files for file in part})
    shares = {label: random.dirichlet([DIRICHLET] * PHOTO_SITES) for label in labels}
    (data / "images").mkdir(parents=True, exist_ok=True)

    def copy(file):
        name, label = "-".join(file.parts[-3:]), file.parent.name
        shutil.copyfile(file, data / "images" / name)
        site = random.choice(PHOTO_SITES, p=shares[label])
        return {"image": name, "label": label, "site": f"site-{site}"}

    write_sites([pd.DataFrame(map(copy, part)) for part in files], data)


def photos(source, work, seed, coppice):
    """As 'table', for a folder or an archive of photos."""
    data = work / "data"
    if source.is_file():
        shutil.unpack_archive(source, work / "unpacked", filter="data")
        source = work / "unpacked"
    draw_sites(source, data, seed)
    report = demo(coppice, data, work / f"seed-{seed}.json", "--privacy", "--seed", seed)
    pooled = demo(coppice, data, work / f"pooled-{seed}.json", "--agents", 1, "--pruning", "none")
    sites = site_scores(report)
    sites["pooled: network"] = site_scores(pooled).together
    return sites, report


def summarise(name, runs):
    """Returns a row for each seed, with the means over the sites, and a row for the table."""
    every = pd.concat({seed: sites for seed, (sites, _) in runs.items()}, names=["seed"])
    sites = every.drop(columns="metric").astype(float).dropna()
    if len(sites) < len(every):
        print(f"{name}: too few test samples for {list(every.index.difference(sites.index))}.")
    weights = sites.pop("testSamples")
    means = sites.mul(weights / weights.groupby("seed").transform("sum"), axis=0)
    means = means.groupby("seed").sum()
    # The test data choose the rivals' best tool, which favours the rivals.
    alone, pooled = (means.filter(like=kind).mean().idxmax() for kind in ("alone", "pooled"))
    gains = sites.together - sites[alone]
    title = f"{name}, {every.metric.iloc[0]}"
    print(title, sites.round(3).to_string(), "", sep="\n")
    scores = pd.DataFrame(
        {"alone": means[alone], "noise": means.get("noise", np.nan), "together": means.together,
         "pooled": means[pooled]})
    return scores, {
        "data": title,
        "alone": f"{spread(scores.alone)}, {alone.split()[1]}",
        "common model": spread(means.common),
        "together": spread(scores.together),
        "with epsilon 8": spread(means["epsilon 8"]) if "noise" in means else "",
        f"with epsilon {USUAL_EPSILON}": spread(means.noise) if "noise" in means else "",
        "pooled": f"{spread(scores.pooled)}, {pooled.split()[1]}",
        "gain / tie / loss": " / ".join(
            str(kind.sum()) for kind in (gains > MARGIN, gains.abs() <= MARGIN, gains < -MARGIN))}


def spread(values):
    """Mean and standard deviation."""
    return f"{values.mean():.3f}" + (f" ± {values.std():.3f}" if len(values) > 1 else "")


def markdown(rows):
    lines = [rows[0].keys(), ["---"] * len(rows[0]), *(row.values() for row in rows)]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def costs(name, reports):
    """What the private runs cost, and their score on all test data."""
    final = pd.DataFrame(report["final"] for report in reports)
    metric = reports[0]["sites"][0]["metric"].lower().replace("²", "2")
    last = pd.DataFrame(list(final.lastRound))
    return {
        "data": name,
        "on all test data": spread(last[metric]),
        "sites": f"{final.agents.mean():.0f}",
        "rounds": f"{final.rounds.mean():.0f}",
        "active parameters": f"{last.activeParameters.mean():,.0f}",
        "density": f"{last.density.mean():.2f}",
        "upload per agent": f"{(final.bytesUp / final.agents).mean() / 1e6:.2f} MB",
        "ONNX file": f"{np.mean([report['onnxBytes'] for report in reports]) / 1e3:,.0f} kB"}


def new_plot(colours):
    plt.rcParams.update({
        "font.size": 10, "text.color": colours["text"], "axes.labelcolor": colours["text"],
        "svg.hashsalt": "fixed"})
    figure, axes = plt.subplots(figsize=(9.2, 2.9), layout="constrained")
    axes.tick_params(length=0, labelcolor=colours["text"])
    axes.grid(axis="y", color=colours["alone"], alpha=0.25)
    axes.spines[:].set_visible(False)
    return figure, axes


def save(figure, file):
    figure.legend(loc="outside upper center", ncols=4, frameon=False, handletextpad=0.4)
    figure.savefig(file, transparent=True, metadata={"Date": None})


def race(report, seed):
    """Seconds and accuracies of each round of a coalition on a thin link, pruned and unpruned."""
    if not report.exists():
        print("Timing a coalition on a thin link; leave the machine alone ...", flush=True)
        report.write_text(json.dumps(coalition.curves(seed)))
    return json.loads(report.read_text())


def first_at_target(curve):
    return next((point for point in curve if point[1] >= coalition.TARGET), None)


def draw_race(curves, colours, file):
    figure, axes = new_plot(colours)
    for (name, curve), colour in zip(curves.items(), (colours["alone"], colours["together"])):
        seconds, accuracies = np.transpose(curve)
        axes.plot(seconds / 60, accuracies, ".-", color=colour, linewidth=2, label=name)
        if reached := first_at_target(curve):
            axes.annotate(
                f"{coalition.TARGET} after {reached[0] / 60:.1f} min", (reached[0] / 60, reached[1]),
                (0, -62), textcoords="offset points", ha="center", color=colour, weight="bold",
                arrowprops={"arrowstyle": "-", "color": colour})
    axes.axhline(coalition.TARGET, color=colours["alone"], linestyle=":", linewidth=1)
    axes.set(
        xlim=(0, None), ylim=(None, 1), ylabel="test accuracy",
        xlabel="minutes since the run was started; each dot is a round")
    save(figure, file)


def draw(scores, colours, file):
    """Up to four points for each set, with the range of the seeds."""
    figure, axes = new_plot(colours)
    for place, seeds in enumerate(scores.values()):
        xs = place + np.array([-0.33, -0.11, 0.11, 0.33])
        known = seeds.mean().notna().to_numpy()
        axes.plot(xs[known], seeds.mean()[known], color=colours["alone"], linewidth=1)
        for x, kind, marker in zip(xs, LEGEND, "sooD"):
            values, ours = seeds[kind], kind in ("noise", "together")
            if values.isna().all():
                continue
            axes.vlines(x, values.min(), values.max(), color=colours[kind])
            axes.plot(
                x, values.mean(), marker, color=colours[kind], markersize=10 if ours else 7,
                label=None if place else LEGEND[kind])
            axes.annotate(
                f"{values.mean():.2f}", (x, values.max()), (0, 8), textcoords="offset points",
                ha="center", size=8.5, weight="bold" if ours else "normal")
    axes.set_xticks(range(len(scores)), scores)
    axes.set_ylabel("score on a site's test data")
    axes.margins(x=0.02, y=0.15)
    save(figure, file)


def flower(trial, python, seeds):
    """The table that side-by-side prints."""
    print(f"Timing the {trial} beside Flower; leave the machine alone ...", flush=True)
    command = [sys.executable, HERE / "side-by-side", trial, python, "--seeds", *map(str, seeds)]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True)
    if done.returncode:
        raise SystemExit(f"{done.stdout}'side-by-side {trial}' has failed.")
    return "".join(line for line in done.stdout.splitlines(True) if line.startswith("|"))


def find_sets(data):
    """The function that measures each set, and its files, by its name."""
    tables = [(table, file.parent) for file in sorted(data.glob("tables/*/train.csv.gz"))]
    images = [(photos, path) for path in sorted(data.glob("photos/*"))
              if path.is_dir() or path.name.endswith(".tar.gz")]
    return {path.name.removesuffix(".tar.gz"): (kind, path) for kind, path in tables + images}


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("results", type=Path)
    parser.add_argument("--sets", nargs="+", help="names of tables and photos; default: all, and the thin link")
    parser.add_argument("--seeds", nargs="+", type=int, default=[1, 2, 3], help="default: 1 2 3")
    parser.add_argument("--flower", metavar="PYTHON", help="a Python with Flower and PyTorch")
    parser.add_argument("--coppice", default=HERE.parents[1] / "coppice", help="another build")
    options = parser.parse_args()
    warnings.filterwarnings("ignore", "The argument 'eval_set'")  # older versions have no other
    sets = find_sets(options.data)
    if not sets:
        parser.error(f"{options.data} has neither tables/NAME/train.csv.gz nor photos/NAME.")
    if unknown := set(options.sets or []) - set(sets):
        parser.error(f"{options.data} has no set {min(unknown)}, only {', '.join(sets)}.")

    scores, gains, prices = {}, [], []
    for name in options.sets or sets:
        measure, source = sets[name]
        work = options.results / name
        runs = {seed: measure(source, work, seed, options.coppice) for seed in options.seeds}
        seeds, row = summarise(name, runs)
        scores[row["data"].replace(", ", f"\n{measure.__name__}, ")] = seeds
        gains.append(row)
        reports = [report for _, report in runs.values()]
        prices.append(costs(name, reports))
        if measure is table:
            prices.append(costs(f"{name}, epsilon 8", [one["withNoise"] for one in reports]))
    tables = [markdown(gains), markdown(prices)]
    curves = {} if options.sets else race(options.results / "race.json", options.seeds[0])
    for theme, colours in THEMES.items():
        draw(scores, colours, options.results / f"results-{theme}.svg")
        if curves:
            draw_race(curves, colours, options.results / f"race-{theme}.svg")
    if options.flower:
        tables += [flower(it, options.flower, options.seeds) for it in ("laptop", "coalition")]
    else:
        tables.append("Flower is left out; --flower adds it.\n")
    (options.results / "results.md").write_text("\n".join(tables), encoding="utf-8")
    print(*tables, f"These tables and the plots are in {options.results}.", sep="\n")


if __name__ == "__main__":
    main()
