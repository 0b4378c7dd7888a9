"""A real host and three partners' scripts, as processes."""

import contextlib
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

PARTNERS = ("clinic-a", "clinic-b", "clinic-c")


@contextlib.contextmanager
def running(*command, **options) -> Iterator[subprocess.Popen]:
    with subprocess.Popen(command, text=True, **options) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def hosted(command: Path, directory: Path) -> Iterator[None]:
    """Writes the partners' invitations into the directory."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with running(command, "host", f"127.0.0.1:{port}", cwd=directory, stdout=subprocess.PIPE) as host:
        assert any("invite" in line for line in host.stdout)
        subprocess.run([command, "invite", *PARTNERS], cwd=directory, check=True)
        yield


@contextlib.contextmanager
def joined(script: str, directory: Path, python: str | Path = sys.executable) -> Iterator[list[subprocess.Popen]]:
    """Runs a script for each partner, whose name is its argument. All owners say yes to everything."""
    (directory / "partner.py").write_text(f"import builtins\nbuiltins.input = lambda: 'y'\n{script}")
    with contextlib.ExitStack() as stack:
        partners = [
            stack.enter_context(running(python, "partner.py", name, cwd=directory, stdout=subprocess.PIPE))
            for name in PARTNERS]
        for partner in partners:
            assert any("Waiting for" in line for line in partner.stdout)
        yield partners
