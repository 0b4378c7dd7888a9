"""Runs one of the operator's commands, as if it were typed in a shell."""

import os
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import numpy as np

from coppice._pipe.child import launcher
from coppice.refused import Refused

OTHER_LOG = ("COPPICE_BOOTSTRAP", "COPPICE_REGISTRY", "COPPICE_TOPIC_PREFIX")


def as_setting(value: Any) -> str:
    return str(value).lower() if isinstance(value, (bool, np.bool_)) else str(value)


def command(directory: Path, *words: str) -> str:
    """Prints and returns the command's output, also in a notebook. Raises Refused with its error."""
    properties = directory / "cluster.properties"
    if not properties.is_file():
        raise Refused(f"{directory} is not the directory of a running 'coppice host'; only its operator can do this.")
    environment = {name: value for name, value in os.environ.items() if name not in OTHER_LOG}
    printed = []
    with tempfile.TemporaryFile("w+", encoding="utf-8") as errors, subprocess.Popen(
            [launcher(), *words, f"--command-config={properties}"], env=environment | {"COPPICE_TYPED": "coppice"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, encoding="utf-8",
            start_new_session=True) as process:
        try:
            for line in process.stdout or ():
                print(line, end="", flush=True)
                printed.append(line)
        except KeyboardInterrupt:
            process.send_signal(signal.SIGTERM)  # it first completes what it is writing to the log
            process.communicate()
            raise
        code = process.wait()
        errors.seek(0)
        if code:
            raise Refused(errors.read().strip() or f"'coppice {words[0]} {words[1]}' has failed; its output says why.")
        print(errors.read(), end="", flush=True)
    return "".join(printed)
