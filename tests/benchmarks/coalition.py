"""The trials 'overhead', 'thin-table' and 'thin-images' of side-by-side: a host and three partners, as processes."""

import gzip
import math
import pathlib
import shutil
from functools import partial

from against_flower import DIGITS, OURS, PARTNERS, Trial, print_table
from meters import ThinLink, free_port, kafka_requests

ROUNDS = 50
WARM_ROUND = 10
TARGET = 0.95  # accuracy on the digits
IMAGE_LINK = 10e6  # bits per second
FAST_LINK = 1e9
CONV2_STEPS = "--learning-rate 0.05 --set model.loss=bce".split()  # it diverges with the usual steps
CONV2 = ["--model", "conv2", *CONV2_STEPS]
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


def start_run(trial, coppice, *options):
    return trial.start(coppice, "run", "start", "--watch", "--rounds", trial.rounds, "--seed", trial.seed, *options)


def overhead(trial, coppice, table):
    """Counts from 'run start'."""
    *own, test = deal(trial, table)
    host, partners, links = found(trial, coppice, own, test, FAST_LINK)
    requests = trial.enter_context(kafka_requests(host))
    idle = sum(program.cpu_seconds() for program in (host, *partners))
    # This network trains alike in all versions, and no validation ends it early.
    run = start_run(trial, coppice, "--data", test, "--model", "tabular", "--set", "evaluation.patience=0")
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


def race(trial, own, test, bits_per_second, target, *options):
    _, _, links = found(trial, OURS, own, test, bits_per_second)
    run = start_run(trial, OURS, *options)

    def reached():
        return [(seconds, int(match[1])) for seconds, match in run.printed(SCORE) if float(match[2]) >= target]

    run.wait_until(lambda: reached() or run.printed(rf"^round {trial.rounds - 1}\b"), "did not finish")
    seconds, last = next(iter(reached()), (math.inf, math.inf))
    return {
        f"seconds to {target}": seconds,
        "of them, before the run is defined": run.printed("is defined")[0][0],
        "rounds": last + 1,
        "MB up per partner": sum(sum(link.up) for link in links) / len(links) / 1e6,
        "MB down per partner": sum(sum(link.down) for link in links) / len(links) / 1e6,
    }


def thin_table(trial, table, options):
    *own, test = deal(trial, table)
    return race(trial, own, test, 256e3, 0.79, "--data", test, *options)


def thin_images(trial, options):
    return race(trial, [trial.digits_of(name) for name in PARTNERS], DIGITS, IMAGE_LINK, TARGET, *CONV2, *options)


def curve(coppice, seed, options, export=None):
    """Trains on the digits up to the target. Returns each round's accuracy, and the costs until it closed.

    The costs are a partner's MB in both directions, and the CPU seconds of host and partners. Unlike the time on
    a clock, they hardly depend on the machine's load. 'export' names an ONNX file for the last model.
    """
    with Trial(None, seed, ROUNDS) as trial:
        host, partners, links = found(trial, coppice, map(trial.digits_of, PARTNERS), DIGITS, FAST_LINK)
        idle = sum(it.cpu_seconds() for it in (host, *partners))
        run = start_run(trial, coppice, "--set", "evaluation.every=1", *options)
        log = trial.directory / "coalition/coppice.log"
        costs, points = [], []

        def has_new_score():
            # Scores are printed during the next round, so the costs are read when the host closes a round.
            scores = len(run.printed(SCORE))
            while f"Round {len(costs)} closes" in log.read_text():
                costs.append({
                    "MB": sum(sum(link.up) + sum(link.down) for link in links) / len(links) / 1e6,
                    "CPU seconds": sum(it.cpu_seconds() for it in (host, *partners)) - idle,
                })
            return min(scores, len(costs)) > len(points)

        while len(points) < ROUNDS and not (points and points[-1]["accuracy"] >= TARGET):
            run.wait_until(has_new_score, "did not finish")
            _, score = run.printed(SCORE)[len(points)]
            points.append({"accuracy": float(score[2])} | costs[int(score[1])])
            print(score.string, end="", flush=True)
        if export:
            trial.start(coppice, "model", "export", "--float", "--out", export.absolute()).finish()
        return points


def compare(name, other, table, seeds):
    """'other' is another version's command for 'overhead', and otherwise a pruning policy."""
    if name == "overhead":
        commands = {"the other": pathlib.Path(other).absolute(), "ours": OURS}
        setups = {title: partial(overhead, coppice=command, table=table) for title, command in commands.items()}
    else:
        setup = partial(thin_table, table=table) if name == "thin-table" else thin_images
        setups = {other: partial(setup, options=["--pruning", other]), "default": partial(setup, options=[])}
    print_table({title: (setup, ROUNDS) for title, setup in setups.items()}, partial(Trial, None), seeds)
