"""The trial 'start' of side-by-side: the CPU time until a host is ready, and until a simulation has ended round 0."""

import contextlib
import pathlib
import subprocess
import sys
from functools import partial

from harness import OURS, PEERS, Trial, print_table
from meters import cpu_seconds, free_port


def simulate(trial, coppice):
    return trial.start(sys.executable, "-u", PEERS / "small_simulation.py", PYTHONPATH=coppice.parent / "python")


def measure(trial, coppice):
    with trial.start(coppice, "host", f"127.0.0.1:{free_port()}") as host:
        host.wait_for("Ctrl-C ends it")
        figures = {"CPU seconds until the host is ready": host.cpu_seconds(), "its memory, MB": host.peak_rss()}
    script = simulate(trial, coppice)
    script.wait_for(r"^round 0\b")
    seconds = 0
    for pid in script.pids():
        with contextlib.suppress(OSError):
            seconds += cpu_seconds(pid)
    return figures | {"CPU seconds until a simulation has ended round 0": seconds}


def compare(other, seeds):
    """Prints a table that compares the build whose command is 'other' with this one."""
    commands = {"the other": pathlib.Path(other).absolute(), "ours": OURS}
    for command in commands.values():
        subprocess.run(["env", "COPPICE_CLASS_ARCHIVES=wait", command, "--version"], check=True)
    print_table({title: (partial(measure, coppice=it), None) for title, it in commands.items()}, Trial, seeds)
