"""The trial 'overhead' of side-by-side: what a private run costs a host and three partners, besides training."""

import gzip
import pathlib
import shutil
from functools import partial

from against_flower import OURS, PARTNERS, Trial, print_table
from meters import ThinLink, free_port, kafka_requests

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


def found(trial, coppice, own, test, bits_per_second=None):
    """Returns the host, the partners and their links, when all are ready."""
    port = free_port()
    host = trial.start(coppice, "host", f"127.0.0.1:{port}", "--test-data", test)
    host.wait_for("Ctrl-C ends it")
    trial.start(coppice, "invite", *PARTNERS).finish()
    partners, links = [], []
    for name, data in zip(PARTNERS, own):
        options = ["--data", data, "--max-epsilon", "none"]
        # Stored answers: noise is optional, and any recipe is allowed.
        (trial.directory / name).mkdir()
        (trial.directory / name / "noise.json").write_text('{"need": "OPTIONAL"}')
        (trial.directory / name / "any-recipe.json").write_text('{"yes": true}')
        if bits_per_second:
            links.append(trial.enter_context(ThinLink(port, bits_per_second)))
            options += ["--proxy", f"http://{links[-1].address}"]
        partners.append(trial.start(coppice, "join", f"{name}.invitation", *options, answers="yes\n" * 3))
    for partner in partners:
        partner.wait_for(r"Ready\.")
    return host, partners, links


def measure(trial, coppice, table):
    """All times count from 'run start'."""
    *own, test = deal(trial, table)
    host, partners, links = found(trial, coppice, own, test, FAST_LINK)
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
    figures = {
        "seconds until round 0 is printed": run.printed(r"^round 0\b")[0][0],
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
    print_table(setups, partial(Trial, None), seeds)
