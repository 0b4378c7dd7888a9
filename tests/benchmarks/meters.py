"""Measures programs from outside, so that all are measured alike. Needs Linux."""

import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import threading
import time

PATIENCE_SECONDS = 900


def background(work, *arguments):
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Program(contextlib.AbstractContextManager):
    """A command with all processes that it starts: when it prints what, and its peak memory."""

    def __init__(self, command, directory, environment, answers):
        self.lines = []
        self.megabytes = 0
        self.start = time.monotonic()
        self.process = subprocess.Popen(
            [str(word) for word in command],
            cwd=directory,
            env=os.environ | {name: str(value) for name, value in environment.items()},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        with self.process.stdin as keyboard:
            keyboard.write(answers)
        self.reader = background(self.read)
        background(self.watch_memory)

    def read(self):
        for line in self.process.stdout:
            self.lines.append((time.monotonic() - self.start, line))

    def pids(self):
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(ProcessLookupError):
                if os.getsid(pid) == self.process.pid:
                    yield pid

    def watch_memory(self):
        """The proportional set size (PSS) divides shared pages among the processes that use them."""
        while self.process.poll() is None:
            pages = ""
            for pid in self.pids():
                with contextlib.suppress(OSError):
                    pages += pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text()
            self.megabytes = max(self.megabytes, sum(map(int, re.findall(r"\nPss: +(\d+)", pages))) * 1024 / 1e6)
            time.sleep(1)

    def printed(self, pattern):
        """Seconds from the start, and the match, for each line that matches."""
        return [(seconds, match) for seconds, line in self.lines if (match := re.search(pattern, line))]

    def wait_until(self, condition, otherwise):
        end = time.monotonic() + PATIENCE_SECONDS
        while self.reader.is_alive() and time.monotonic() < end and not condition():
            time.sleep(0.2)
        if not condition():
            self.fail(otherwise)

    def wait_for(self, pattern):
        self.wait_until(lambda: self.printed(pattern), f"did not print '{pattern}'")
        return self.printed(pattern)[0][1]

    def finish(self):
        if self.process.wait(PATIENCE_SECONDS):
            self.fail("failed")

    def fail(self, what):
        raise SystemExit(f"{' '.join(self.process.args)} {what}:\n" + "".join(line for _, line in self.lines[-30:]))

    def __exit__(self, *_):
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.process.wait()


class Wire(contextlib.AbstractContextManager):
    """Passes connections on to a server's port. Counts their bytes, with those of TLS."""

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.server_port = free_port()
        self.up, self.down = [], []
        background(self.accept)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                server = socket.create_connection(("127.0.0.1", self.server_port))
                background(self.copy, client, server, self.up)
                background(self.copy, server, client, self.down)

    @staticmethod
    def copy(source, target, counts):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                counts.append(len(data))
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
