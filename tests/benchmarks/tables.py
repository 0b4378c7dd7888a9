"""Compares Coppice's defaults with scikit-learn and LightGBM, on tables with sites.

    python3 tests/benchmarks/tables.py DATA RESULTS

Each folder of DATA has train.csv.gz and test.csv.gz with a column 'site', and a data.yaml that
names the label. Figures are AUC for two classes, accuracy for more, and R² for numbers.
RESULTS keeps the reports of finished demos, so the same command resumes.
Needs pandas, scikit-learn and lightgbm.
"""

import argparse
import json
import shutil
import subprocess
import tempfile
import warnings
from pathlib import Path

import lightgbm
import numpy as np
import pandas as pd
from sklearn.dummy import DummyClassifier
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression, Ridge
from sklearn.metrics import roc_auc_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

LEAST_PRIVATE = 50  # rows of a site in a private run
MARGIN = 0.01


def read(folder, private):
    """Training and test rows. For a private run, sites that are too small join the next larger."""
    parts = [pd.read_csv(folder / f"{name}.csv.gz", dtype=str, keep_default_na=False)
             for name in ("train", "test")]
    while private and len(rows := parts[0].site.value_counts()) > 1 and rows.min() < LEAST_PRIVATE:
        smallest = list(rows.index[-2:])
        for part in parts:
            part["site"] = part.site.replace(smallest, "+".join(smallest))
    return parts


def demo(coppice, data, mode, seed):
    """The report of a demo with no option but the sites."""
    report = data / f"seed-{seed}.json"
    if not report.exists():
        with tempfile.TemporaryDirectory() as log, report.with_suffix(".txt").open("w") as out:
            command = [
                coppice, "demo", "--data", data / "data", "--partition", "by:site",
                "--privacy" if mode == "private" else "--no-privacy", "--seed", str(seed),
                "--dir", Path(log, "log"), "--report", Path(log, "report.json")]
            if subprocess.run(command, stdout=out, stderr=out).returncode:
                raise SystemExit(f"The demo has failed: see {out.name}.")
            shutil.move(Path(log, "report.json"), report)
    return json.loads(report.read_text())


class Peers:
    """The usual tools, on the columns that Coppice has used."""

    def __init__(self, data, settings):
        train, test = (
            pd.read_csv(data / f"{name}.csv", dtype={"site": str}) for name in ("train", "test"))
        rows = pd.concat([train, test], ignore_index=True)
        label = settings["data.label"]
        rows = rows.dropna(subset=label)
        unused = {label, "site", *settings.get("data.ignored", "").split(", ")}
        self.x = pd.get_dummies(rows.drop(columns=unused, errors="ignore")).to_numpy(float)
        self.is_number = "data.target.mean" in settings
        self.y = rows[label].to_numpy() if self.is_number else pd.factorize(rows[label])[0]
        self.is_binary = not self.is_number and self.y.max() == 1
        self.is_train = rows.index.to_numpy() < len(train)
        self.sites = rows.site.to_numpy()

    def score(self, model, rows):
        """NaN if the test rows are too few for the figure."""
        x, y = self.x[rows & ~self.is_train], self.y[rows & ~self.is_train]
        if len(set(y)) < 2:
            return np.nan
        if self.is_binary:
            return roc_auc_score(y, model.predict_proba(x)[:, -1])
        return model.score(x, y)

    def linear(self):
        last = Ridge() if self.is_number else LogisticRegression(max_iter=1000)
        model = make_pipeline(SimpleImputer(), StandardScaler(), last)
        return self.score(model.fit(self.x[self.is_train], self.y[self.is_train]), True)

    def trees(self, seed, site=None):
        """LightGBM's defaults, stopped early on a fifth of the training rows."""
        rows = site is None or self.sites == site
        own = np.random.default_rng(seed).permutation(np.flatnonzero(rows & self.is_train))
        stop, fit = np.split(own, [len(own) // 5])
        if not self.is_number:
            stop = stop[np.isin(self.y[stop], self.y[fit])]
            if len(set(self.y[fit])) == 1:
                return self.score(DummyClassifier().fit(self.x[fit], self.y[fit]), rows)
        if not len(stop):
            return np.nan
        kind = lightgbm.LGBMRegressor if self.is_number else lightgbm.LGBMClassifier
        model = kind(n_estimators=2000, n_jobs=1, random_state=seed, verbose=-1).fit(
            self.x[fit], self.y[fit], eval_set=[(self.x[stop], self.y[stop])],
            callbacks=[lightgbm.early_stopping(50, verbose=False)])
        return self.score(model, rows)


def compare(folder, mode, options):
    """Prints the figures of one table. Returns those on all test rows, and those of its sites."""
    data = options.results / f"{folder.name}-{mode}"
    (data / "data").mkdir(parents=True, exist_ok=True)
    shutil.copyfile(folder / "data.yaml", data / "data/data.yaml")
    for name, part in zip(("train", "test"), read(folder, mode == "private")):
        part.to_csv(data / f"data/{name}.csv", index=False)
    pooled, sites = [], []
    for seed in options.seeds:
        report = demo(options.coppice, data, mode, seed)
        peers = Peers(data / "data", report["settings"])
        metric = "r2" if peers.is_number else "auc" if peers.is_binary else "accuracy"
        score = report["final"]["lastRound"][metric]
        print(f"{data.name}, seed {seed}: {metric} {score:.4f}", flush=True)
        pooled.append({
            "Coppice": score, "linear pooled": peers.linear(),
            "LightGBM pooled": peers.trees(seed)})
        for site in report.get("sites", []):
            same = site.get("metric", "").lower().replace("²", "2") == metric
            sites.append({
                "site": site["name"], "LightGBM alone": peers.trees(seed, site["name"]),
                **{key: site.get(key, np.nan) if same else np.nan for key in ("together", "kept")}})
    means = pd.DataFrame(pooled).mean().rename(data.name)
    by_site = pd.DataFrame(sites, columns=["site", "LightGBM alone", "together", "kept"])
    by_site = by_site.set_index("site").astype(float).groupby("site").mean()
    print(means.round(4).to_string(), by_site.round(3).to_string(), "", sep="\n", flush=True)
    return means, by_site


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("results", type=Path)
    parser.add_argument("--tables", nargs="+", help="folders of DATA; default: all")
    parser.add_argument("--seeds", nargs="+", type=int, default=[1, 2, 3])
    modes = ["open", "private"]
    parser.add_argument("--modes", nargs="+", choices=modes, default=modes)
    parser.add_argument("--coppice", default=Path(__file__).resolve().parents[2] / "coppice")
    options = parser.parse_args()
    warnings.filterwarnings("ignore", "The argument 'eval_set'")  # older versions have no other
    names = options.tables or sorted(f.parent.name for f in options.data.glob("*/train.csv.gz"))
    if not names:
        parser.error(f"{options.data} has no folder with a train.csv.gz.")
    for mode in options.modes:
        pooled, sites = zip(*(compare(options.data / name, mode, options) for name in names))
        gains = pd.concat(site.kept - site["LightGBM alone"] for site in sites)
        print(pd.DataFrame(pooled).round(4).to_string())
        print(
            f"The kept model is within {MARGIN} of LightGBM alone, or better, at"
            f" {(gains >= -MARGIN).sum()} of {gains.count()} sites."
            f" {gains.isna().sum()} more have no comparable figure.\n", flush=True)


if __name__ == "__main__":
    main()
