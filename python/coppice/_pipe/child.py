"""Runs Coppice as a child process, which keeps the keys, applies the rules of consent and talks to the relay.

Pipe.java describes the messages.
"""

import contextlib
import importlib.metadata
import io
import json
import logging
import os
import signal
import struct
import subprocess
import sys
import threading
import urllib.parse
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from coppice._trainer import Record
from coppice.refused import Refused

PROTOCOL = 6  # a clone may be newer than its build
NUMBER = struct.Struct(">i")

DIAGNOSTICS = logging.getLogger("coppice.diagnostics")
DIAGNOSTICS.addHandler(logging.NullHandler())
DIAGNOSTICS.propagate = False  # they are printed already

Part = bytes | bytearray | memoryview
Message = tuple[Record, list[Part]]

OUTPUTS: "weakref.WeakSet[io.BufferedWriter]" = weakref.WeakSet()


def release_pipes() -> None:
    """A loader's forked workers must not keep the child process alive after the script is killed."""
    with Path(os.devnull).open("wb") as nowhere:
        for output in OUTPUTS:
            if not output.closed:
                os.dup2(nowhere.fileno(), output.fileno())


if sys.platform != "win32":
    os.register_at_fork(after_in_child=release_pipes)


def launcher() -> Path:
    """The command in a release's wheel, or that of the clone from which the package was installed."""
    if sys.platform == "win32":
        raise Refused("Coppice needs Linux or macOS: on Windows, run your script in WSL.")
    package = Path(__file__).resolve().parents[1]
    homes = [package / "runtime", package.parents[1]]
    with contextlib.suppress(importlib.metadata.PackageNotFoundError):
        origin = json.loads(importlib.metadata.distribution("coppice-fl").read_text("direct_url.json") or "{}")
        if "dir_info" in origin:
            homes.append(Path(urllib.parse.unquote(origin["url"].removeprefix("file://"))).parent)
    for home in homes:
        if (home / "coppice").is_file():
            return home / "coppice"
    raise Refused("This package cannot find its clone of Coppice: install it again, from a clone or a release's wheel.")


class Child:
    """A process that does one task at a time. One thread reads its messages, and any thread may send."""

    def __init__(self, task: str, **options: Any) -> None:
        command = launcher()
        # Pipes of their own, because the launcher and Java may write anything to standard output.
        (its_input, our_output), (our_input, its_output) = os.pipe(), os.pipe()
        self.input, self.output = os.fdopen(our_input, "rb"), os.fdopen(our_output, "wb")
        OUTPUTS.add(self.output)
        self.sending = threading.Lock()
        self.has_started = False
        words, environment = ["python"], dict(os.environ)
        if task == "simulate":
            words.append("--simulate")
            environment["NO_PROXY"] = f"{environment.get('NO_PROXY') or environment.get('no_proxy', '')},127.0.0.1"
        try:
            self.process = subprocess.Popen(
                [command, *words, f"/dev/fd/{its_input}", f"/dev/fd/{its_output}"], env=environment,
                stdin=subprocess.DEVNULL, pass_fds=(its_input, its_output),
                start_new_session=True)  # Ctrl-C is for the script
        except OSError as e:
            raise Refused(f"{command} cannot be started: {e.strerror}.") from None
        finally:
            os.close(its_input)
            os.close(its_output)
        self.send({"type": task, "protocol": PROTOCOL, **options})

    def __enter__(self) -> "Child":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        if self.is_alive():  # it stores everything before it acts
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(self.process.pid, signal.SIGKILL)  # in a clone, its group may be building Coppice
        self.process.wait()
        self.input.close()
        with self.sending, contextlib.suppress(BrokenPipeError):
            self.output.close()

    def is_alive(self) -> bool:
        return self.process.poll() is None

    def send(self, fields: Record, *arrays: Part) -> None:
        parts = [json.dumps(fields, default=os.fspath).encode(), *arrays]
        with self.sending, contextlib.suppress(BrokenPipeError):  # the reader reports the child's end
            if not self.output.closed:
                self.output.write(NUMBER.pack(len(parts)))
                for part in parts:
                    self.output.writelines((NUMBER.pack(len(part)), part))
                self.output.flush()

    def messages(self) -> Iterator[Message]:
        """Ends when the task is done. Raises Refused if the task fails, or the process dies."""
        while True:
            head, *arrays = (self._read(self._number()) for _ in range(self._number()))
            fields, self.has_started = json.loads(head), True
            match fields["type"]:
                case "done":
                    return
                case "failed":
                    raise Refused(fields["text"])
                case "print":
                    print(fields["text"], end="", flush=True)
                    if found := fields.get("diagnostic"):
                        level = logging.WARNING if found["severity"] == "warning" else logging.INFO
                        DIAGNOSTICS.log(level, found["message"], extra={"code": found["code"]})
                case _:
                    yield fields, [*arrays]

    def _number(self) -> int:
        return int(NUMBER.unpack(self._read(NUMBER.size))[0])

    def _read(self, count: int) -> bytearray:
        data = bytearray(count)  # writable, so that PyTorch can use it without a copy
        if self.input.readinto(data) < count:
            advice = "start the same script again to continue" if self.has_started else (
                "run 'coppice --version' in a terminal, which shows why, and offers a JDK if you have none")
            raise Refused(f"Coppice's Java process has ended with exit code {self.process.wait()}: {advice}.")
        return data
