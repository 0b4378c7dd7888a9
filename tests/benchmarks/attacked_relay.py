"""How long four honest partners wait for 'coppice host' while somebody attacks it.

    python/.venv/bin/python tests/benchmarks/attacked_relay.py [ATTACK ...]

Needs Linux and two cores: one for the host and the honest partners, one for the attacker. All traffic stays on this
machine. Each attack follows a quiet time of the same length, and is compared with it. The ratio is the median
over all requests of: its time, divided by the quiet median of its kind.
"""

import argparse
import base64
import contextlib
import hashlib
import http.client
import itertools
import json
import multiprocessing
import os
import pathlib
import socket
import ssl
import statistics
import struct
import subprocess
import tempfile
import threading
import time
import uuid

from cryptography.hazmat.primitives.serialization import load_pem_private_key

from harness import HOME, OURS
from meters import free_port

TLS = ssl.create_default_context()
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE
KINDS = ("offsets", "index", "write", "connect")
END = 2**63 - 1  # the time whose offset is the end of a partition
RUN = "attacked-4"  # its first shard is in partition 0, which the attacks read
# It is imported, so the log has its weights.
NETWORK = HOME / "core/learning/src/test/resources/onnx/cnn_batchnorm_folded.onnx"


def sized(length_format, data):
    return struct.pack(length_format, len(data)) + data


def avro_number(number):
    rest, data = 2 * number, b""
    while rest > 127:
        rest, data = rest >> 7, data + bytes([rest & 127 | 128])
    return data + bytes([rest])


def avro_text(text):
    return avro_number(len(text)) + text.encode("ascii")


def redeem(coppice, name):
    """Lets 'coppice join' make a partner's key and redeem its invitation."""
    command = [coppice, "join", f"{name}.invitation", "--data", HOME / "data/breast-cancer/breast-cancer.csv"]
    command += ["--noise", "optional"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as join:
        while join.poll() is None and not pathlib.Path(name, "relay.properties").exists():
            time.sleep(0.1)
        join.kill()


class Client:
    """A partner that has logged in, or somebody who acts in its name."""

    def __init__(self, name, port, source):
        self.port, self.source, self.name, self.headers = port, (source, 0), name, {}
        self.headers["Authorization"] = "Bearer " + self.log_in()
        partitions = int(dict(line.split() for line in self.text("GET", "/v1/log").splitlines())["runs"])
        self.runs, = (
            f"runs-{i}" for i in range(partitions)
            if not self.text("GET", f"/v1/offsets?at=runs-{i}&since={END}").endswith("@0"))
        self.metrics = self.runs.replace("runs", "metrics")
        schema_id, schema = self.text("GET", "/v1/schemas/metrics").split("\n", 1)
        events = [event["name"] for event in json.loads(schema)["fields"][1]["type"]]
        header = struct.pack(">bi", 0, int(schema_id))
        self.present = header + avro_text(RUN) + avro_number(events.index("AgentPresent"))

    def log_in(self):
        challenge = self.text("GET", "/v1/challenge")
        words = "coppice.RelayLogin", f"https://localhost:{self.port}", self.name, challenge
        key = load_pem_private_key(pathlib.Path(self.name, "partner.pem").read_bytes(), None)
        signature = key.sign(hashlib.sha256(b"".join(sized(">q", word.encode()) for word in words)).digest())
        return self.text("POST", "/v1/login", f"{self.name}\n{challenge}\n{base64.b64encode(signature).decode()}")

    def text(self, *request):
        with contextlib.closing(self.connect()) as connection:
            status, answer = self.ask(connection, *request)
        assert status == 200, answer
        return answer.decode()

    def connect(self):
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=TLS, timeout=30, source_address=self.source)

    def ask(self, connection, method, path, body=None, **headers):
        connection.request(method, path, body, self.headers | headers)
        answer = connection.getresponse()
        return answer.status, answer.read()

    def write(self, connection, text, **headers):
        value = self.present + avro_text(self.name) + avro_text(text)
        body = sized(">H", self.metrics.encode()) + sized(">i", RUN.encode()) + sized(">i", value)
        return self.ask(connection, "POST", f"/v1/writes/{uuid.uuid4()}?parts=1", body, **headers)

    def leave_open(self, begun):
        connection = self.connect()
        connection.connect()
        connection.sock.sendall(begun.encode())
        return connection


def attacks(evil):
    """By name: threads, and what each one repeats. A connection that is returned stays open."""
    token = f"Authorization: {evil.headers['Authorization']}\r\n"
    login = f"{evil.name}\n1.2.3\n{base64.b64encode(bytes(64)).decode()}"
    values = "/v1/values?skip=0&at=checkpoints-0@0"  # a shard of the first checkpoint
    return {
        "headers": (4, lambda c: evil.leave_open("POST /v1/login HTTP/1.1\r\nX: " + "y" * 340_000)),
        "short-headers": (4, lambda c: evil.leave_open("POST /v1/login HTTP/1.1\r\nX: " + "y" * 8000)),
        "silent": (4, lambda c: socket.create_connection(("127.0.0.1", evil.port), 30, evil.source)),
        "handshakes": (32, lambda c: evil.leave_open("").close()),
        "logins": (32, lambda c: evil.ask(c, "POST", "/v1/login", login, Authorization="")),
        "log-filler": (4, lambda c: evil.ask(c, "POST", "/v1/login?" + "a" * 100_000, "\0\nx\ny", Authorization="")),
        "blocked-readers": (300, lambda c: evil.ask(c, "GET", "/v1/index?from=updates-0@0&wait=0")),
        "requests": (32, lambda c: evil.ask(c, "GET", "/v1/partners")),
        "connections": (32, lambda c: (evil.ask(c, "GET", "/v1/log"), c.close())),
        "writes": (32, lambda c: evil.write(c, str(uuid.uuid4()))),
        "repeated-writes": (32, lambda c: evil.write(c, str(uuid.uuid4()), **{"Coppice-Repeated": "true"})),
        "large-writes": (8, lambda c: evil.write(c, "y" * 800_000)),
        "large-indexes": (32, lambda c: evil.ask(c, "GET", f"/v1/index?from={evil.metrics}@0&wait=0")),
        "blocked-values": (300, lambda c: evil.ask(c, "GET", "/v1/values?at=updates-0@0&skip=0")),
        "large-reads": (8, lambda c: evil.ask(c, "GET", values)),
        "unread-answers": (4, lambda c: evil.leave_open(
            f"GET {values} HTTP/1.1\r\n{token}\r\n")),
        "bodies": (4, lambda c: evil.leave_open(
            f"PUT /v1/writes/a/0 HTTP/1.1\r\n{token}Content-Length: 900000\r\n\r\n" + "y" * 800_000)),
    }


def attack(evil, name, core):
    os.sched_setaffinity(0, {core})
    threads, once = attacks(evil)[name]
    kept = []

    def repeat():
        connection = evil.connect()
        while len(kept) < 10_000:
            try:
                result = once(connection)
                kept.extend([result] if hasattr(result, "close") else [])
            except (OSError, http.client.HTTPException):
                connection.close()

    for _ in range(threads):
        threading.Thread(target=repeat, daemon=True).start()
    time.sleep(600)


def measure(partners, seconds, pause=0.05):
    """Milliseconds of the partners' requests, by kind. A request that fails takes forever."""
    times = {kind: [] for kind in KINDS}
    end = time.monotonic() + seconds

    def take_part(partner):
        kept = partner.connect()
        for kind in itertools.cycle(KINDS):
            start = time.monotonic()
            if start > end:
                break
            try:
                if kind == "offsets":
                    status, _ = partner.ask(kept, "GET", f"/v1/offsets?at=rounds-0&since={END}")
                elif kind == "index":
                    status, _ = partner.ask(kept, "GET", f"/v1/index?from={partner.runs}@0&wait=0")
                elif kind == "write":
                    status, _ = partner.write(kept, "honest")
                else:
                    with contextlib.closing(partner.connect()) as fresh:
                        status, _ = partner.ask(fresh, "GET", "/v1/log")
            except (OSError, http.client.HTTPException):
                status = 0
                kept.close()
            times[kind].append(1000 * (time.monotonic() - start) if status == 200 else float("inf"))
            time.sleep(pause)
        kept.close()

    threads = [threading.Thread(target=take_part, args=(partner,)) for partner in partners]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return times


def median(times):
    return statistics.median(times or [float("inf")])


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("attack", nargs="*", help="by default, all")
    parser.add_argument("--seconds", type=float, default=5, help="of each measurement")
    parser.add_argument("--attacker", default="127.0.0.2", help="its address; the partners have 127.0.0.1")
    parser.add_argument("--coppice", default=OURS, help="the command, to compare versions")
    options = parser.parse_args()
    ours, attackers = sorted(os.sched_getaffinity(0))[:2]
    os.sched_setaffinity(0, {ours})
    port = free_port()
    with tempfile.TemporaryDirectory() as directory, subprocess.Popen(
            [options.coppice, "host", f"localhost:{port}"], cwd=directory, stdout=subprocess.PIPE, text=True,
            env=os.environ | {"COPPICE_JAVA_OPTS": "-Xmx1g"}) as host:
        try:
            os.chdir(directory)
            next(line for line in host.stdout if line.startswith("Ctrl-C"))
            names = ["a", "b", "c", "d", "evil"]
            subprocess.run([options.coppice, "invite", *names], check=True, stdout=subprocess.DEVNULL)
            for name in names:
                redeem(options.coppice, name)
            subprocess.run(
                [options.coppice, "run", "start", "--run", RUN, "--model", NETWORK],
                check=True, stdout=subprocess.DEVNULL)
            partners = [Client(name, port, "127.0.0.1") for name in names[:-1]]
            compare(partners, Client(names[-1], port, options.attacker), attackers, options)
            status = pathlib.Path(f"/proc/{host.pid}/status").read_text()
            print("most memory of the host:", int(status.split("VmHWM:")[1].split()[0]) // 1000, "MB")
        finally:
            host.kill()


def compare(partners, evil, core, options):
    measure(partners, 20, pause=0.01)  # Java compiles what runs often
    print("median ms, quiet > attacked".ljust(16), *(kind.rjust(13) for kind in KINDS), " ratio failed log kB")
    log = pathlib.Path("coalition/coppice.log")
    for name in options.attack or attacks(evil):
        quiet, size = measure(partners, options.seconds), log.stat().st_size
        attacker = multiprocessing.get_context("fork").Process(target=attack, args=(evil, name, core))
        attacker.start()
        loud = measure(partners, options.seconds)
        attacker.kill()
        attacker.join()
        ratios = [took / median(quiet[kind]) for kind in KINDS for took in loud[kind]]
        print(
            name.ljust(27), *(f"{median(quiet[kind]):.1f} > {median(loud[kind]):.1f}".rjust(13) for kind in KINDS),
            f"{median(ratios):6.2f} {ratios.count(float('inf')):6} {(log.stat().st_size - size) // 1000:6}", flush=True)
        time.sleep(2)  # what the attacker has begun comes to an end


if __name__ == "__main__":
    main()
