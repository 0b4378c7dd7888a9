"""Reads the owner's answers, in a terminal or a notebook."""

import contextlib
import inspect
import os
import select
import sys
from collections.abc import Callable


def read_answer(is_needed: Callable[[], bool]) -> str | None:
    """Returns None if there is nobody to ask, or as soon as the answer is no longer needed."""
    discard_typed()
    try:
        return read_line(is_needed).strip()
    except (EOFError, RuntimeError):  # the second one is from notebooks that run without a person
        return None


def discard_typed() -> None:
    """What was typed days before a question is no answer."""
    if sys.platform != "win32":
        import termios
        with contextlib.suppress(OSError):
            if os.tcgetpgrp(0) == os.getpgrp():
                termios.tcflush(0, termios.TCIFLUSH)


def read_line(is_needed: Callable[[], bool]) -> str:
    """As input(), which cannot be withdrawn. Notebooks have no other way."""
    if not inspect.isbuiltin(input) or sys.stdin is not sys.__stdin__ or not sys.stdin:
        return input()
    line, terminal = b"", sys.stdin.fileno()
    with contextlib.suppress(OSError):  # only a terminal has jobs
        if os.tcgetpgrp(terminal) != os.getpgrp():
            raise EOFError  # the shell would suspend a background job that reads
    while is_needed():
        if select.select([terminal], [], [], 0.2)[0]:
            try:
                byte = os.read(terminal, 1)
            except OSError:  # as under nohup
                byte = b""
            line += byte
            if not line:
                raise EOFError
            if byte in (b"", b"\n"):
                return line.decode(errors="replace")
    raise EOFError
