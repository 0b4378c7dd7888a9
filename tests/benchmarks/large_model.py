#!/usr/bin/env python3
"""Measures what Coppice itself costs with a large network: a real host, Python partners, and almost no training.

    large_model.py 11e6               convolutions with batch norm, and 11 million parameters
    large_model.py resnet50           a network of torchvision
    large_model.py 2e6 --no-privacy   other options go to 'coppice run start'

Needs Linux and PyTorch. Use a quiet machine, because waiting processes poll, which adds CPU time.
"""

import argparse
import contextlib
import statistics
import subprocess
import sys
import time

from harness import HOME, OURS, PEERS, Trial
from meters import Proxy, cpu_seconds, disk_megabytes, free_port, peak_rss

SCRIPT = [sys.executable, "-u", PEERS / "large_partner.py"]
ENVIRONMENT = {"PYTHONPATH": HOME / "python", "OMP_NUM_THREADS": 1}
ONE_STEP = "--local-steps 1 --set training.batch=50 --set training.learning-rate=0.001".split()


class Coalition:
    """A host and its partners, and what they have cost so far."""

    def __init__(self, trial, network, partners):
        port, names = free_port(), [f"site-{number}" for number in range(partners)]
        self.host = trial.start(OURS, "host", f"127.0.0.1:{port}")
        self.host.wait_for("Ctrl-C ends it")
        trial.start(OURS, "invite", *names).finish()
        self.log = trial.directory / "coalition"
        self.link = trial.enter_context(Proxy(port))
        self.partners = [
            trial.start(*SCRIPT, network, f"{name}.invitation", self.link.address, answers="yes\n" * 5, **ENVIRONMENT)
            for name in names
        ]
        self.cpu, self.memory = {}, {}  # by process id, because a partner's Java process ends before its script
        self.processes = [[self.host.process.pid]]
        for partner in self.partners:
            partner.wait_for("Waiting for a run")
            java = int(subprocess.check_output(["pgrep", "-P", str(partner.process.pid), "java"]))
            self.processes.append([partner.process.pid, java])

    def sample(self):
        for pid in (pid for group in self.processes for pid in group):
            with contextlib.suppress(OSError):  # after its end, the last sample counts
                self.cpu[pid], self.memory[pid] = cpu_seconds(pid), peak_rss(pid)

    def by_machine(self, figures):
        return [sum(figures[pid] for pid in group) for group in self.processes]

    def costs_when(self, pattern, quantifier=all):
        """Waits until all partners, or any, have printed a line. Returns the costs so far."""

        def is_reached():
            self.sample()
            for partner in self.partners:
                if partner.process.poll():
                    partner.fail("failed")
            return quantifier(partner.printed(pattern) for partner in self.partners)

        self.host.wait_until(is_reached, f"had no partners that printed '{pattern}'")
        host, *partners = self.by_machine(self.cpu)
        return {
            "seconds": time.monotonic(),
            "CPU seconds of the host": host,
            "CPU seconds of a partner": statistics.mean(partners),
            "MB up per partner": sum(self.link.up) / len(partners) / 1e6,
            "MB down per partner": sum(self.link.down) / len(partners) / 1e6,
            "MB on the host's disk": disk_megabytes(self.log),
        }


def measure(trial, network, partners, options):
    saving = trial.start(*SCRIPT, network, "network.npz", **ENVIRONMENT)
    print(saving.wait_for(r".* parameters")[0], f"and {partners} partners\n", flush=True)
    coalition = Coalition(trial, network, partners)
    start = coalition.costs_when("Waiting for a run")
    run = ["--run", "large", "--model", "network.npz", "--rounds", trial.rounds]
    trial.start(OURS, "run", "start", *run, *ONE_STEP, *options).finish()
    # Round 0 is left out of the mean, because it includes the first download and Java's warm-up.
    second, last = (coalition.costs_when(rf"round {number} \(", any) for number in (1, trial.rounds - 1))
    end = coalition.costs_when("Returned")

    print("| | per round | from the last training to the end | whole run |\n|---|---|---|---|")
    for cost in start:
        per_round = (last[cost] - second[cost]) / (trial.rounds - 2)
        print(f"| {cost} | {per_round:.1f} | {end[cost] - last[cost]:.1f} | {end[cost] - start[cost]:.1f} |")
    host, *others = coalition.by_machine(coalition.memory)
    print(f"\nPeak memory: {host:.0f} MB for the host, {max(others):.0f} MB for a partner's Java and Python.",
          flush=True)

    audit = trial.start(OURS, "audit", "verify", "large")
    audit.reader.join()
    seconds = audit.cpu_seconds()
    audit.finish()
    print(f"The audit verified the run in {seconds:.0f} CPU seconds and {audit.megabytes:.0f} MB.")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter, allow_abbrev=False)
    parser.add_argument("network", help="a number of parameters, or a name of torchvision")
    parser.add_argument("--partners", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=4)
    arguments, run_options = parser.parse_known_args()
    if arguments.rounds < 3:
        parser.error(f"--rounds is {arguments.rounds}; it must be at least 3.")
    with Trial(rounds=arguments.rounds) as setup:
        measure(setup, arguments.network, arguments.partners, run_options)
