"""Measures programs from outside, so that all are measured alike. Needs Linux."""

import collections
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import threading
import time
import weakref

PATIENCE_SECONDS = 3600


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


def status(pid):
    """The fields of /proc/PID/stat that follow the program's name."""
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def cpu_seconds(pid):
    fields = status(pid)
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_rss(pid):
    peak = re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())
    if not peak:
        raise ProcessLookupError(f"Process {pid} has ended.")
    return int(peak[1]) * 1024 / 1e6


def disk_megabytes(directory):
    return int(subprocess.run(["du", "-sB1", directory], capture_output=True).stdout.split()[0]) / 1e6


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
        self.sessions = {self.process.pid}
        with self.process.stdin as keyboard:
            keyboard.write(answers)
        self.reader = background(self.read)
        background(self.watch_memory)

    def read(self):
        for line in self.process.stdout:
            self.lines.append((self.seconds(), line))

    def seconds(self):
        return time.monotonic() - self.start

    def pids(self):
        """Includes the sessions of its children, because Flower's SuperLink runs its app in a new session."""
        for pid in [int(it.name) for it in pathlib.Path("/proc").iterdir() if it.name.isdigit()]:
            with contextlib.suppress(OSError):
                parent, _, session = map(int, status(pid)[1:4])
                if parent == self.process.pid:
                    self.sessions.add(session)
                if session in self.sessions:
                    yield pid

    def watch_memory(self):
        """The proportional set size (PSS) divides shared pages among the processes that use them."""
        while self.reader.is_alive():
            pages = ""
            for pid in self.pids():
                with contextlib.suppress(OSError):
                    pages += pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text()
            self.megabytes = max(self.megabytes, sum(map(int, re.findall(r"\nPss: +(\d+)", pages))) * 1024 / 1e6)
            time.sleep(1)

    def cpu_seconds(self):
        """Of the first process. It stays readable after its end, until 'finish'."""
        return cpu_seconds(self.process.pid)

    def peak_rss(self):
        """Of the first process, in MB. Unlike 'megabytes', it counts shared pages in full, and misses no peak."""
        return peak_rss(self.process.pid)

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
        self.is_cut, self.connections = False, weakref.WeakSet()
        background(self.accept)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                if self.is_cut:
                    client.close()
                    continue
                self.greet(client)
                server = socket.create_connection(("127.0.0.1", self.server_port))
                self.connections.update([client, server])
                background(self.copy, client, server, self.up)
                background(self.copy, server, client, self.down)

    @contextlib.contextmanager
    def cut(self):
        """Breaks all connections, and refuses new ones until the block ends."""
        self.is_cut = True
        for connection in list(self.connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
        yield
        self.is_cut = False

    def greet(self, client):
        pass

    def receive(self, source, is_up):
        return source.recv(1 << 16)

    def copy(self, source, target, counts):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := self.receive(source, counts is self.up):
                counts.append(len(data))
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class Proxy(Wire):
    """A wire that clients use as their HTTP proxy."""

    def __init__(self, server_port):
        super().__init__()
        self.server_port = server_port

    def greet(self, client):
        with client.makefile("rb") as request:
            while request.readline().strip():
                pass
        client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")


class ThinLink(Proxy):
    """An HTTP proxy for one partner. All its connections share the same speed in each direction."""

    SLICE_SECONDS = 0.02

    def __init__(self, server_port, bits_per_second):
        super().__init__(server_port)
        self.bytes_per_second = bits_per_second / 8
        self.busy_until = {True: 0, False: 0}
        self.lock = threading.Lock()

    def receive(self, source, is_up):
        data = source.recv(int(self.bytes_per_second * self.SLICE_SECONDS))
        with self.lock:
            arrival = max(self.busy_until[is_up], time.monotonic()) + len(data) / self.bytes_per_second
            self.busy_until[is_up] = arrival
        time.sleep(max(0, arrival - time.monotonic()))
        return data


@contextlib.contextmanager
def kafka_requests(broker):
    """Yields a function that returns the requests that a Java program's broker has answered so far, by kind."""
    pid = str(broker.process.pid)
    java = pathlib.Path(f"/proc/{pid}/exe").readlink()
    command = [java, pathlib.Path(__file__).with_name("KafkaRequests.java"), pid]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as meter:

        def count():
            print(file=meter.stdin, flush=True)
            return collections.Counter({k: int(n) for k, n in re.findall(r"(\w+)=(\d+)", meter.stdout.readline())})

        if not count():
            raise SystemExit("The broker does not show its requests over JMX.")
        yield count
