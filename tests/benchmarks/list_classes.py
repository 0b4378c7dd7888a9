"""Renews cli/console/jvm/classes.txt, the classes that the launcher archives. Needs Linux and PyTorch.

    python/.venv/bin/python tests/benchmarks/list_classes.py

It runs the usual commands, and lists what they load. An outdated list does no harm, but commands start later.
"""

import os
import re

from harness import DIGITS, HOME, OURS, Trial, start_coalition
from start_up import simulate

TABLE = HOME / "data/breast-cancer/breast-cancer.csv"
HEAD = "# The classes that the launcher archives. tests/benchmarks/list_classes.py writes this file.\n"


def use(trial):
    trial.start(OURS, "demo", "--dir", "demo", "--rounds", 12).finish()
    trial.start(OURS, "predict", "--dir", "demo", "--data", DIGITS).finish()
    simulate(trial, OURS).finish()
    _, partners, _ = start_coalition(trial, OURS, 3 * [TABLE], TABLE)
    trial.start(OURS, "run", "start", "--watch", "--data", TABLE, "--rounds", 3).finish()
    partners[0].wait_for("Against alone")
    for command in "run status", "tail", "audit verify":
        trial.start(OURS, *command.split()).finish()


def portable(file):
    """The lines that are valid for other builds, too: no ids, constant pools, lambdas or other class loaders."""
    for line in file.read_text().split("\n")[:-1]:  # a killed process may leave half a line
        if not line.startswith(("#", "@cp", "@lambda-proxy")) and " source: " not in line:
            yield re.sub(r" id: \d+$", "", line)


if __name__ == "__main__":
    with Trial() as setup:
        os.environ["COPPICE_CLASS_ARCHIVES"] = "no"
        os.environ["COPPICE_JAVA_OPTS"] = f"-XX:DumpLoadedClassList={setup.directory}/%p.classes"
        use(setup)
        lines = {line for file in setup.directory.glob("*.classes") for line in portable(file)}
    (HOME / "cli/console/jvm/classes.txt").write_text(HEAD + "".join(f"{line}\n" for line in sorted(lines)))
