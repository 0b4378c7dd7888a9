"""Repeats the figures of the README and of docs/results.md, and draws their plot.

    python3 tests/benchmarks/figures.py DATA RESULTS [--flower PYTHON]

docs/results.md says what DATA holds, and what is compared. RESULTS gets results.md and the
plots. It keeps the reports of finished runs, so the same command resumes.
Needs pandas, scikit-learn, lightgbm and matplotlib.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import warnings
from functools import partial
from pathlib import Path

import lightgbm
import matplotlib.pyplot as plt
import numpy as np
import pandas as pd
from sklearn.dummy import DummyClassifier
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression, Ridge
from sklearn.metrics import accuracy_score, f1_score, r2_score, roc_auc_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from harness import OURS, cached

HERE = Path(__file__).resolve().parent
PARTS = ("train", "test")
MIN_PRIVATE = 50  # samples of a site in a private run
TIE = 0.01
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
    "together": "together, without noise",
    "noise": "together, with differential privacy",
    "pooled": "all data pooled",
}
DEFAULT_EPSILON = "3.5"  # what 'run start' chooses with the partners' default answers
SMALL, LARGE = "250", "20000"  # the most rows that a site uses for its blend
MIN_OF_CATEGORY = 20  # rows; LightGBM makes no smaller leaf
METRICS = {
    "R²": r2_score, "AUC": roc_auc_score, "accuracy": accuracy_score,
    "macro F1": partial(f1_score, average="macro")}


def write_sites(parts, data):
    """Writes training and test rows. A site too small for a private run joins the next larger."""
    while len(rows := parts[0].site.value_counts()) > 1 and rows.min() < MIN_PRIVATE:
        smallest = list(rows.index[-2:])
        print(f"{smallest[1]} has {rows.min()} samples, and joins {smallest[0]}.")
        for part in parts:
            part["site"] = part.site.replace(smallest, "+".join(smallest))
    data.mkdir(parents=True, exist_ok=True)
    for name, part in zip(PARTS, parts, strict=True):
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
    return sites[["testSamples", "alone", "common", "kept"]].rename(columns={"kept": "adapted"})


class Peers:
    """The usual tools for tables, on the columns that Coppice has used."""

    def __init__(self, source, report, seed):
        train, test = (pd.read_csv(source / f"{name}.csv.gz", dtype={"site": str}) for name in PARTS)
        label, self.metric = report["label"], report["metric"]
        rows = pd.concat([train, test], ignore_index=True).dropna(subset=label)
        inputs = pd.get_dummies(rows[rows.columns.intersection(report["columns"])])
        self.x = inputs.loc[:, (inputs != 0).sum() >= MIN_OF_CATEGORY].to_numpy(float)
        self.is_number = self.metric == "R²"
        self.y = rows[label].to_numpy() if self.is_number else pd.factorize(rows[label])[0]
        self.is_train = rows.index.to_numpy() < len(train)
        self.sites = rows.site.to_numpy()
        self.seed = seed

    def answers(self, tool, sites):
        """Each site answers its own test rows; None stands for all sites."""
        answers = np.zeros(len(self.y))
        for site in sites:
            rows = ~self.is_train & (site is None or self.sites == site)
            model = self.fit(tool, site)
            answers[rows] = (
                model.predict_proba(self.x[rows]) @ model.classes_ if self.metric == "AUC"
                else model.predict(self.x[rows]))
        return answers

    def score(self, answers, site=None):
        """The score on the test rows of one site, or of all."""
        rows = ~self.is_train & (site is None or self.sites == site)
        return METRICS[self.metric](self.y[rows], answers[rows])

    def best(self):
        """Alone and pooled. The test data choose the tool, which favours the rivals."""
        sites = set(self.sites[~self.is_train])
        alone, pooled = (
            max((self.answers(tool, some) for tool in (self.linear, self.trees)), key=self.score)
            for some in (sites, [None]))
        return {"alone": self.score(alone), "pooled": self.score(pooled),
                "sites": {site: self.score(alone, site) for site in sites}}

    def fit(self, tool, site=None):
        """Trains on the rows of one site, or of all."""
        rows = np.flatnonzero(self.is_train & (site is None or self.sites == site))
        if len(set(self.y[rows])) == 1:
            return DummyClassifier().fit(self.x[rows], self.y[rows])
        return tool(rows)

    def linear(self, rows):
        last = Ridge() if self.is_number else LogisticRegression(max_iter=1000)
        model = make_pipeline(SimpleImputer(keep_empty_features=True), StandardScaler(), last)
        return model.fit(self.x[rows], self.y[rows])

    def trees(self, rows):
        """LightGBM on all rows. A held-out fifth first finds the number of trees."""
        stop, fit = np.split(np.random.default_rng(self.seed).permutation(rows), [len(rows) // 5])
        if not self.is_number:
            stop = stop[np.isin(self.y[stop], self.y[fit])]
        kind = lightgbm.LGBMRegressor if self.is_number else lightgbm.LGBMClassifier
        model = kind(n_estimators=2000, n_jobs=1, reg_lambda=1, verbose=-1).fit(
            self.x[fit], self.y[fit], eval_set=[(self.x[stop], self.y[stop])],
            callbacks=[lightgbm.early_stopping(20, verbose=False)])
        return model.set_params(n_estimators=model.best_iteration_).fit(self.x[rows], self.y[rows])


def table(source, results, seeds):
    """Returns a table's title, its scores for each entry of the legend, and its sizes."""
    runs = {}
    for kind, epsilon in (("together", "none"), ("noise", DEFAULT_EPSILON)):
        report = results / f"{source.name}-{epsilon}.json"
        if not report.exists():
            subprocess.run([
                HERE / "run", "tables", source.parent, "--tables", source.name, "--epsilon", epsilon,
                "--seeds", ",".join(map(str, seeds)), "--reports", results,
                "--site-rows", f"{SMALL},{LARGE}" if kind == "noise" else LARGE], check=True)
        runs[kind] = json.loads(report.read_text(encoding="utf-8"))
    first = runs["together"][0]
    peers = cached(
        results / f"{source.name}-peers.json", lambda: Peers(source, first, seeds[0]).best())
    plain, noisy = (pd.DataFrame(own).mean(numeric_only=True) for own in runs.values())

    def blend(kind, rows, key):
        return np.mean([run["sites"][rows][key] for run in runs[kind]])

    kept = pd.DataFrame(run["sites"][LARGE]["keptBySite"] for run in runs["noise"]).astype(float)
    gains = (kept.mean() - pd.Series(peers["sites"])).dropna()
    return f"{source.name}, {first['metric']}", {
        "alone": peers["alone"], "together": plain.score, "noise": noisy.score,
        "own blend": blend("noise", LARGE, "alone"), "kept": blend("noise", LARGE, "kept"),
        "kept, no noise": blend("together", LARGE, "kept"), "pooled": peers["pooled"],
        "own blend, small": blend("noise", SMALL, "alone"), "kept, small": blend("noise", SMALL, "kept"),
        "sites": len(gains), "losing sites": (gains < -TIE).sum(), "width": plain.width,
        "upload, MB": plain.uploadBytes / 1e6, "file, kB": plain.fileBytes / 1e3}


def losses(scores):
    """Names the tables on which the sites score higher alone."""
    lost = {kind: scores.index[scores[kind] < scores.alone] for kind in ("together", "noise")}
    return "".join(
        f"* {LEGEND[kind]}: loses {len(names)} of {len(scores)} ({'; '.join(names)})\n"
        for kind, names in lost.items())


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
    """The mean scores of the sites, for a folder or an archive of photos."""
    data = work / "data"
    if source.is_file():
        shutil.unpack_archive(source, work / "unpacked", filter="data")
        source = work / "unpacked"
    draw_sites(source, data, seed)
    report = demo(coppice, data, work / f"seed-{seed}.json", "--privacy", "--seed", seed)
    pooled = demo(coppice, data, work / f"pooled-{seed}.json", "--agents", 1, "--pruning", "none")
    sites = site_scores(report)
    sites["pooled"] = site_scores(pooled).adapted
    sites = sites.astype(float).dropna()
    weights = sites.pop("testSamples")
    return sites.mul(weights / weights.sum(), axis=0).sum()


def markdown(scores):
    lines = [["data", *scores.columns], ["---"] * (1 + len(scores.columns))]
    lines += [[name, *(f"{score:.3f}" for score in row)] for name, row in scores.iterrows()]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def new_plot(colours, height):
    plt.rcParams.update({
        "font.size": 10, "text.color": colours["text"], "axes.labelcolor": colours["text"],
        "svg.hashsalt": "fixed"})
    figure, axes = plt.subplots(figsize=(9.2, height), layout="constrained")
    axes.tick_params(length=0, labelcolor=colours["text"])
    axes.grid(axis="y", color=colours["alone"], alpha=0.25)
    axes.spines[:].set_visible(False)
    axes.invert_yaxis()
    return figure, axes


def save(figure, file):
    figure.savefig(file, transparent=True, metadata={"Date": None})


def draw(scores, colours, file):
    """A row for each table. Zero is the score alone, so every loss is on the left."""
    figure, axes = new_plot(colours, 1 + 0.26 * len(scores))
    gains = scores[list(LEGEND)].sub(scores.alone, axis=0).sort_values("together", ascending=False)
    axes.axvline(0, color=colours["alone"], label=LEGEND["alone"])
    for kind, style in (
            ("together", {"marker": "o", "markersize": 9}),
            ("noise", {"marker": "D", "markersize": 6}),
            ("pooled", {"marker": "|", "markersize": 14, "markeredgewidth": 2.5})):
        axes.plot(
            gains[kind], gains.index, linestyle="", color=colours[kind], label=LEGEND[kind], **style)
    axes.set_xlabel("test score, minus that of the sites alone; left of the line, alone is better")
    figure.legend(loc="outside upper center", ncols=4, frameon=False, handletextpad=0.4)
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
    parser.add_argument("--sets", nargs="+", help="names of tables and photos; default: all")
    parser.add_argument("--seeds", nargs="+", type=int, default=[1], help="default: 1")
    parser.add_argument("--flower", metavar="PYTHON", help="a Python with Flower and PyTorch")
    parser.add_argument("--coppice", type=os.path.abspath, default=OURS, help="another build")
    options = parser.parse_args()
    warnings.filterwarnings("ignore", "The argument 'eval_set'")  # older versions have no other
    sets = find_sets(options.data)
    if not sets:
        parser.error(f"{options.data} has neither tables/NAME/train.csv.gz nor photos/NAME.")
    if unknown := set(options.sets or []) - set(sets):
        parser.error(f"{options.data} has no set {min(unknown)}, only {', '.join(sets)}.")

    options.results.mkdir(parents=True, exist_ok=True)
    of_tables, of_photos = {}, {}
    for name in options.sets or sets:
        measure, source = sets[name]
        if measure is table:
            of_tables.update([table(source, options.results, options.seeds)])
        else:
            of_photos[name] = pd.DataFrame(
                photos(source, options.results / name, seed, options.coppice)
                for seed in options.seeds).mean()
    scores = pd.DataFrame(of_tables).T
    tables = [markdown(one) for one in (scores, pd.DataFrame(of_photos).T) if len(one)]
    if of_tables:
        tables.insert(1, losses(scores))
        for theme, colours in THEMES.items():
            draw(scores, colours, options.results / f"results-{theme}.svg")
    if options.flower:
        tables += [flower(it, options.flower, options.seeds) for it in ("laptop", "coalition")]
    else:
        tables.append("Flower is left out; --flower adds it.\n")
    (options.results / "results.md").write_text("\n".join(tables), encoding="utf-8")
    print(*tables, f"These tables and the plots are in {options.results}.", sep="\n")


if __name__ == "__main__":
    main()
