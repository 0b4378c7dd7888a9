"""The trials 'laptop' and 'coalition' of side-by-side. docs/performance.md explains the setups."""

import json
import math
import os
import pathlib
import shutil
import statistics
from functools import partial

from harness import DIGITS, EVALUATED, OURS, PARTNERS, PEERS, Trial, print_table
from meters import Wire, free_port, is_listening

DEMO_ROUNDS = 50
PRIVATE_ROUNDS = 21
CERTIFICATE = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out tls.pem"
    " -subj /CN=flower -addext subjectAltName=IP:127.0.0.1"
)
PROJECT = """
project = {name = "digits", version = "1.0.0"}
[tool.flwr.app]
publisher = "coppice"
components = {serverapp = "flower_app:server", clientapp = "flower_app:client"}
config = {patched = %s}
"""
CONNECTION = """
[superlink]
default = "here"
here = {address = "%s", root-certificates = "%s"}
"""


class FlowerTrial(Trial):
    """A trial that can also start Flower's programs, from the environment of 'python'."""

    def __init__(self, python, seed, rounds):
        super().__init__(seed, rounds)
        self.python = python

    def flower(self, *command, partner=None, log="WARNING"):
        return self.start(
            *command,
            SEED=self.seed,
            ROUNDS=self.rounds,
            DATA=self.digits_of(partner) if partner else DIGITS,
            PATH=f"{self.python.parent}:{os.environ['PATH']}",
            PYTHONPATH=PEERS,
            PYTHONUNBUFFERED=1,
            PYTHONDONTWRITEBYTECODE="",  # otherwise every process may have to compile Flower again
            OMP_NUM_THREADS=1,
            FLWR_HOME=self.directory / (partner or "."),
            FLWR_LOG_LEVEL=log,  # with INFO, the server writes a line for every poll
            FLWR_TELEMETRY_ENABLED=0,
            FLWR_DISABLE_UPDATE_CHECK=1,
            RAY_USAGE_STATS_ENABLED=0,
            RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER=0,  # keeps Ray on the loopback address, also on Linux
        )

    def curve(self, run):
        """Waits for the last round. Returns numbers, seconds and accuracies of the evaluated rounds."""
        run.wait_for(rf"^round {self.rounds - 1}\b.*accuracy")
        rounds = [(int(match[1]), seconds, float(match[2])) for seconds, match in run.printed(EVALUATED)]
        return zip(*rounds, strict=True)


def laptop_figures(trial, run, traffic):
    _, seconds, accuracies = trial.curve(run)
    reached = (at for at, accuracy in zip(seconds, accuracies, strict=True) if accuracy >= 0.95)
    return {
        "seconds to accuracy 0.95": next(reached, math.inf),
        "seconds to the last round": seconds[-1],
        "accuracy": accuracies[-1],
        "MB up and down": traffic / 1e6,
        "memory, MB": run.megabytes,
    }


# The training of peers/flower_app.py. With other settings, the demo forgets its own
# pruning, so that is repeated.
AS_IN_FLOWER = "--set training.server-optimiser=adam --set training.max-gradient-norm=0".split()
DEMO_PRUNING = """--rounds 50 --pruning prunefl --max-density 0.25 --density 0.12
    --set pruning.reconfigure-every=10""".split()


def our_laptop(trial):
    run = trial.start(OURS, "demo", *AS_IN_FLOWER, *DEMO_PRUNING, "--seed", trial.seed, "--report", "report.json")
    run.finish()
    report = json.loads((trial.directory / "report.json").read_text())["final"]
    return laptop_figures(trial, run, report["bytesUp"] + report["bytesDown"])


def flower_laptop(trial, direct):
    way = ["direct", f"127.0.0.1:{free_port()}"] if direct else ["simulation"]
    run = trial.flower(trial.python, PEERS / "flower_start.py", *way)
    return laptop_figures(trial, run, int(run.wait_for(r"^bytes (\d+)")[1]))


def coalition_figures(trial, run, wire, server, partners):
    """Seconds per round are those of the later rounds, when programs are warm. Bytes are those of the whole run."""
    wire.up.clear()
    wire.down.clear()
    numbers, seconds, accuracies = trial.curve(run)
    updates = trial.rounds * len(partners)
    middle = (len(numbers) - 1) // 2
    return {
        "seconds per round": (seconds[-1] - seconds[middle]) / (numbers[-1] - numbers[middle]),
        "kB up per partner and round": sum(wire.up) / updates / 1000,
        "kB down per partner and round": sum(wire.down) / updates / 1000,
        "memory of the server, MB": server.megabytes,
        "memory of a partner, MB": statistics.median(partner.megabytes for partner in partners),
        "rounds": trial.rounds,
        "seconds for the run": seconds[-1],
        "accuracy": accuracies[-1],
    }


def our_coalition(trial):
    wire = trial.enter_context(Wire())
    server = trial.start(OURS, "host", wire.address, "--port", wire.server_port, "--test-data", DIGITS)
    server.wait_for("Ctrl-C ends it")
    trial.start(OURS, "invite", *PARTNERS).finish()
    join = partial(trial.start, OURS, "join", "--trust-operator", "--noise=optional", answers="yes\nyes\n")
    partners = [join(f"{name}.invitation", "--data", trial.digits_of(name)) for name in PARTNERS]
    for partner in partners:
        partner.wait_for(r"Ready\.")
    settings = [*AS_IN_FLOWER, "--model", "lenet5", "--rounds", trial.rounds, "--seed", trial.seed]
    return coalition_figures(trial, trial.start(OURS, "run", "start", "--watch", *settings), wire, server, partners)


def flower_coalition(trial, patched):
    wire = trial.enter_context(Wire())
    control = f"127.0.0.1:{wire.server_port}"  # bypasses the wire, which counts only the partners' bytes
    trial.start(*CERTIFICATE.split()).finish()
    (trial.directory / "config.toml").write_text(CONNECTION % (control, trial.directory / "tls.pem"))
    app = trial.directory / "digits"
    app.mkdir()
    shutil.copy(PEERS / "flower_app.py", app)
    (app / "pyproject.toml").write_text(PROJECT % json.dumps(patched))
    server = trial.flower(
        *"flower-superlink --ssl-ca-certfile tls.pem --ssl-certfile tls.pem --ssl-keyfile key.pem".split(),
        f"--port={wire.server_port}",
        "--disable-runtime-dependency-installation",  # otherwise each run first builds an environment
    )
    server.wait_until(lambda: is_listening(wire.server_port), "did not open its port")

    def node():
        if patched:
            return trial.python, PEERS / "flower_start.py", "node", wire.address, "tls.pem"
        own_port = f"--port={free_port()}"
        return "flower-supernode", "--superlink", wire.address, "--root-certificates", "tls.pem", own_port

    partners = [trial.flower(*node(), partner=name, log="INFO") for name in PARTNERS]
    for partner in partners:
        partner.wait_for("SuperNode ID")
    return coalition_figures(trial, trial.flower("flwr", "run", app, "--stream"), wire, server, partners)


# The columns of each table: what runs, and for how many rounds.
SETUPS = {
    "laptop": {
        "Coppice": (our_laptop, DEMO_ROUNDS),
        "Flower, simulation engine": (partial(flower_laptop, direct=False), DEMO_ROUNDS),
        "Flower, `start_server`": (partial(flower_laptop, direct=True), DEMO_ROUNDS),
    },
    "coalition": {
        "Coppice": (our_coalition, PRIVATE_ROUNDS),
        "Flower as released": (partial(flower_coalition, patched=False), 3),
        "Flower, patched": (partial(flower_coalition, patched=True), PRIVATE_ROUNDS),
    },
}


def compare(name, python, seeds):
    python = pathlib.Path(shutil.which(python) or python).absolute()
    if not python.with_name("flwr").exists():
        raise SystemExit(f"There is no flwr beside {python}; install flwr[simulation] 1.42 and PyTorch there.")
    print_table(SETUPS[name], partial(FlowerTrial, python), seeds)
