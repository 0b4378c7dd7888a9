"""What the benchmarks share: starting programs and coalitions, keeping results, and printing tables."""

import contextlib
import gzip
import json
import pathlib
import shutil
import statistics
import tempfile

from meters import Program, ThinLink, free_port

HOME = pathlib.Path(__file__).resolve().parents[2]
OURS, DIGITS, PEERS = HOME / "coppice", HOME / "data/mnist", HOME / "tests/benchmarks/peers"
PARTNERS = ["north", "east", "west"]
EVALUATED = r"^round (\d+).*?accuracy (\d\.\d+)"


class Trial(contextlib.ExitStack):
    """One measurement, in a temporary directory. Leaving its 'with' block kills its programs and deletes its files."""

    def __init__(self, seed=None, rounds=None):
        super().__init__()
        self.seed, self.rounds = seed, rounds
        self.directory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))

    def start(self, *command, answers="", **environment):
        """Starts a program, and writes 'answers' to its standard input."""
        return self.enter_context(Program(command, self.directory, environment, answers))

    def digits_of(self, partner):
        """Writes a copy of the digits with every third training image."""
        copy = shutil.copytree(DIGITS, self.directory / f"{partner}-digits")
        for name, header, size in ("train-images-idx3-ubyte.gz", 16, 28 * 28), ("train-labels-idx1-ubyte.gz", 8, 1):
            whole = gzip.decompress((copy / name).read_bytes())
            items = [whole[at : at + size] for at in range(header, len(whole), size)]
            own = items[PARTNERS.index(partner) :: len(PARTNERS)]
            content = b"".join([whole[:4], len(own).to_bytes(4, "big"), whole[8:header], *own])
            (copy / name).write_bytes(gzip.compress(content, 1))
        return copy


def start_host(trial, coppice, test, environment=None):
    """Starts a host with the 'test' data, and invites the partners. Returns the host and its port."""
    port = free_port()
    host = trial.start(coppice, "host", f"127.0.0.1:{port}", "--test-data", test, **environment or {})
    host.wait_for("Ctrl-C ends it")
    trial.start(coppice, "invite", *PARTNERS).finish()
    return host, port


def start_coalition(trial, coppice, own, test, bits_per_second=None, host_environment=None, partner_environment=None):
    """Starts a host with the 'test' data, and one partner for each of the data in 'own'. Waits until all are ready.

    Returns the host, the partners and their links. Without 'bits_per_second' there are no links.
    """
    host, port = start_host(trial, coppice, test, host_environment)
    partners, links = [], []
    for name, data in zip(PARTNERS, own, strict=True):
        options = ["--data", data, "--max-epsilon", "none"]
        # Stored answers: noise is optional, and any recipe is allowed.
        (trial.directory / name).mkdir()
        (trial.directory / name / "noise.json").write_text('{"need": "OPTIONAL"}')
        (trial.directory / name / "any-recipe.json").write_text('{"yes": true}')
        if bits_per_second:
            links.append(trial.enter_context(ThinLink(port, bits_per_second)))
            options += ["--proxy", f"http://{links[-1].address}"]
        partners.append(trial.start(coppice, "join", f"{name}.invitation", *options, answers="yes\n" * 3,
                                    **partner_environment or {}))
    for partner in partners:
        partner.wait_for(r"Ready\.")
    return host, partners, links


def cached(file, measure):
    """Returns what 'measure' returns, and keeps it in a JSON file for the next call."""
    if not file.exists():
        file.write_text(json.dumps(measure()))
    return json.loads(file.read_text())


def text(figure, value):
    if figure in ("accuracy", "score"):
        return f"{value:.3f}"
    return f"{value:.1f}" if value < 10 and figure != "rounds" else f"{value:,.0f}"


def spread(figure, runs):
    values = [run[figure] for run in runs]
    median, least, most = (text(figure, of(values)) for of in (statistics.median, min, max))
    return median if least == most else f"{median} ({least}–{most})"


def print_table(setups, new_trial, seeds):
    """Runs the setups in turns, and prints a Markdown table of medians and ranges.

    'setups' maps each column's title to a function and its number of rounds. The function gets the trial that
    new_trial(seed, rounds) makes, and returns its figures by name.
    """
    columns = {title: [] for title in setups}
    for seed in seeds:
        for title, (setup, rounds) in setups.items():
            with new_trial(seed, rounds) as trial:
                figures = setup(trial)
            columns[title].append(figures)
            print(f"seed {seed}, {title}:", "; ".join(f"{it}: {text(it, figures[it])}" for it in figures), flush=True)
    print("\n| |", " | ".join(columns), "|")
    print("|---" * (1 + len(columns)) + "|")
    for figure in figures:
        print("|", figure, "|", " | ".join(spread(figure, runs) for runs in columns.values()), "|")
