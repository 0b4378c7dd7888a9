"""Measures what a private run costs a partner, through a host. Needs NumPy.

    python tests/benchmarks/coalitions.py traffic PARTNERS    all partners run a keeper
    python tests/benchmarks/coalitions.py outage              four partners run none, and one is killed for a while

The network has two million weights, and starts from a seed. The pictures are made up, because they change no size.
Bytes include TLS, and count from 'run start' until every partner has verified the model.
"""

import sys
import time

import numpy as np

from harness import OURS, Trial
from meters import Proxy, free_port

SIDE = 81
WEIGHTS = (SIDE * SIDE + 1) * 300 + 301 * 100 + 101 * 2
NETWORK = f"--model mlp --set model.input=1x{SIDE}x{SIDE}"
OPTIONS = f"{NETWORK} --data pictures.npz --pruning none --set evaluation.patience=0"


class Coalition:
    """A host and its members, whose owners say yes to every question."""

    def __init__(self, trial, partners, keepers=()):
        self.trial, self.members = trial, {}
        self.options = ["--data", "pictures.npz", "--trust-operator", "--noise=optional", "--one-per-person",
                        *(["--no-keeper"] if keepers else [])]
        labels = np.arange(200) % 2
        pictures = np.random.default_rng(1).integers(0, 200, (200, 1, SIDE, SIDE)) + 9 * labels[:, None, None, None]
        np.savez(trial.directory / "pictures", x=np.uint8(pictures), y=labels)

        port = free_port()
        trial.start(OURS, "host", f"127.0.0.1:{port}").wait_for("Ctrl-C ends it")
        trial.start(OURS, "invite", *partners).finish()
        if keepers:
            trial.start(OURS, "invite", "--keeper", *keepers).finish()
        self.links = {name: trial.enter_context(Proxy(port)) for name in partners}
        for name in [*partners, *keepers]:
            self.join(name)
        for member in self.members.values():
            member.wait_for(r"Ready\.")

    def join(self, name):
        options = [*self.options, "--proxy", f"http://{self.links[name].address}"] if name in self.links else []
        self.members[name] = self.trial.start(OURS, "join", f"{name}.invitation", *options, answers="yes\n" * 5)

    def traffic(self):
        return np.array([(sum(link.up), sum(link.down)) for link in self.links.values()])

    def await_round(self, run, number):
        log = self.trial.directory / "coalition/coppice.log"
        run.wait_until(lambda: f"Round {number} closes" in log.read_text()[self.logged:], f"has no round {number}")
        return time.monotonic()

    def train(self, name, rounds, options="", meanwhile=lambda run: None):
        before, self.logged = self.traffic(), len((self.trial.directory / "coalition/coppice.log").read_text())
        run = self.trial.start(OURS, *f"run start --run {name} --watch --rounds {rounds} {OPTIONS} {options}".split())
        start = self.await_round(run, 0)
        meanwhile(run)
        seconds = self.await_round(run, rounds - 1) - start
        run.finish()
        for partner in self.links:
            self.members[partner].wait_for(
                rf"is now the \w+ model of {name}|{name}\b.*(no better model|is stored|model use)")
        up, down = (self.traffic() - before).max(0) / WEIGHTS / rounds
        self.trial.start(OURS, "audit", "verify", name).wait_for("is verified")
        print(*(found[0] for _, found in run.printed("A partner with.*|Partners were missing.*")), sep="\n")
        print(f"{name}: {up:.2f} bytes up and {down:.2f} down per weight and round, at most;"
              f" {seconds:.0f} s after round 0", flush=True)


def traffic(trial, partners):
    Coalition(trial, [f"p{number}" for number in range(int(partners))]).train("traffic", 6)


def outage(trial):
    coalition = Coalition(trial, list("abcd"), ["east-keeper", "west-keeper"])

    def interrupt(run):
        coalition.await_round(run, 9)
        coalition.members["d"].process.kill()
        coalition.await_round(run, 16)  # its start takes the rest of a third of the run
        coalition.join("d")

    options = "--quorum 3 --set agents.deadline=1m"
    coalition.train("calm", 30, options)
    coalition.train("disturbed", 30, options, interrupt)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    with Trial() as one:
        {"traffic": traffic, "outage": outage}[sys.argv[1]](one, *sys.argv[2:])
