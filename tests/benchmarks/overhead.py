"""The trial 'overhead' of side-by-side: what a private run costs a host and three partners, besides training."""

import gzip
import pathlib
import shutil
from functools import partial

from harness import OURS, PARTNERS, Trial, print_table, start_coalition
from meters import kafka_requests

ROUNDS = 50
WARM_ROUND = 10
FAST_LINK = 1e9  # bits per second
SCORE = r"^round (\d+).*?(?:accuracy|R²|AUC) (-?\d\.\d+)"


def deal(trial, table):
    """Deals a table's training rows to the partners. The operator gets the test rows. Returns their files."""
    files = []
    for place, name in enumerate([*PARTNERS, "operator"]):
        part = "train" if name in PARTNERS else "test"
        header, *rows = gzip.decompress((table / f"{part}.csv.gz").read_bytes()).splitlines(keepends=True)
        files.append(trial.directory / f"{name}.csv")
        files[-1].write_bytes(b"".join([header, *(rows[place :: len(PARTNERS)] if part == "train" else rows)]))
    shutil.copy(table / "data.yaml", trial.directory)
    return files


def measure(trial, coppice, table):
    """All times count from 'run start'."""
    *own, test = deal(trial, table)
    host, partners, links = start_coalition(trial, coppice, own, test, FAST_LINK)
    requests = trial.enter_context(kafka_requests(host))
    idle = sum(program.cpu_seconds() for program in (host, *partners))
    # This network trains alike in all versions, and no validation ends it early.
    settings = f"--model tabular --set evaluation.patience=0 --rounds {trial.rounds} --seed {trial.seed}"
    run = trial.start(coppice, "run", "start", "--watch", "--data", test, *settings.split())
    run.wait_for(rf"^round {WARM_ROUND}\b")
    early = requests()
    run.wait_for(rf"^round {trial.rounds - 1}\b")
    later = requests() - early
    print("requests after round", WARM_ROUND, dict(later.most_common()))
    warm, end = (run.printed(rf"^round {number}\b")[0][0] for number in (WARM_ROUND, trial.rounds - 1))
    figures = {
        "seconds until round 0 is printed": run.printed(r"^round 0\b")[0][0],
        "milliseconds per round": 1000 * (end - warm) / (trial.rounds - 1 - WARM_ROUND),
        "requests to Kafka per round": later.total() / (trial.rounds - 1 - WARM_ROUND),
    }
    for stage, pattern in ("have a model", r"is now the \w+ model"), ("have compared it", "Against alone"):
        for partner in partners:
            partner.wait_for(pattern)
        figures[f"seconds until all {stage}"] = max(it.start + it.printed(pattern)[0][0] for it in partners) - run.start
        figures[f"CPU seconds until all {stage}"] = sum(it.cpu_seconds() for it in (host, run, *partners)) - idle
    return figures | {
        "kB of a partner per round": sum(sum(it.up) + sum(it.down) for it in links) / len(links) / trial.rounds / 1e3,
        "peak memory of a partner, MB": max(partner.peak_rss() for partner in partners),
        "peak memory of the host, MB": host.peak_rss(),
        "score": float(run.printed(SCORE)[-1][1][2]),
    }


def compare(other, table, seeds):
    """Prints a table that compares the build whose command is 'other' with this one."""
    commands = {"the other": pathlib.Path(other).absolute(), "ours": OURS}
    setups = {title: (partial(measure, coppice=command, table=table), ROUNDS) for title, command in commands.items()}
    print_table(setups, Trial, seeds)
