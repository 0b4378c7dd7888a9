"""Transfers on a link that breaks. PythonPartnersTest talks to a real relay."""

import hashlib
import http.server
import random
import struct
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from coppice.record_cache import RecordCache
from coppice.relay import NAMED, Log, Relay, Upload

CUT = 30_000  # no request or answer gets further


class Server(http.server.ThreadingHTTPServer):
    """Has one partition, in which keys take turns."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.values: list[bytes] = []
        self.parts: dict[int, bytes] = {}
        self.is_old = False
        self.sent = 0

    def index(self, start: int) -> bytes:
        end = b"masks-0@%d" % len(self.values)
        answer = struct.pack(">H", len(end)) + end + struct.pack(">qi", 0, len(self.values) - start)
        for offset, value in list(enumerate(self.values))[start:]:
            answer += struct.pack(">iqqi", 0, offset, 0, 3) + b"a/%d" % (offset % 2)
            named = struct.pack(">ii", NAMED, len(value)) + hashlib.sha256(value).digest()
            answer += struct.pack(">i", len(value)) + value if self.is_old else named
        return answer


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Server

    def do_GET(self) -> None:  # noqa: N802
        route, _, rest = self.path.removeprefix("/v1/").partition("?")
        query, values = dict(urllib.parse.parse_qsl(rest.replace("masks-0@", ""))), self.server.values
        if route == "values":
            self.answer(b"".join(values[int(at)] for at in query["at"].split(","))[int(query["skip"]):])
        elif route == "offsets":
            self.answer(b"masks-0@%d" % min(int(query["since"]), len(values)))
        elif route == "index" and self.server.is_old:
            self.send_error(404)
        else:
            self.answer(b"masks 1" if route == "log" else self.server.index(int(query["from"])))

    def do_PUT(self) -> None:  # noqa: N802
        self.take(int(self.path.rsplit("/", 1)[1]))

    def do_POST(self) -> None:  # noqa: N802
        self.take(int(self.path.rsplit("=", 1)[1]) - 1)

    def take(self, number: int) -> None:
        part = self.rfile.read(int(self.headers["Content-Length"]))
        self.close_connection = len(part) > CUT
        if len(part) <= CUT:
            self.server.parts[number] = part
            self.answer(b"0")

    def answer(self, body: bytes) -> None:
        self.server.sent += len(body[:CUT])
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body) + body[:CUT])
        self.close_connection = len(body) > CUT


@pytest.fixture
def server() -> Iterator[Server]:
    with Server() as running:
        threading.Thread(target=running.serve_forever, args=[0.01], daemon=True).start()
        yield running
        running.shutdown()


@pytest.fixture
def log(server: Server, tmp_path: Path) -> Log:
    relay = Relay(f"http://127.0.0.1:{server.server_port}", "clinic-a", Ed25519PrivateKey.generate(), None, None)
    relay.token = "any"
    return Log(relay, tmp_path)


def read(log: Log) -> list[bytes]:
    return [entry.value for entry in log.read({"masks-0": 0})]


def test_each_byte_travels_once(server: Server, log: Log) -> None:
    server.values = [random.randbytes(50_000) for _ in range(4)]
    assert log.newest(["masks-0"], 0, "a") == {"masks-0": 2}
    assert read(log) == read(log) == server.values
    assert server.sent < 202_000


def test_cache_stays_right_after_damage_and_a_restore(server: Server, log: Log) -> None:
    server.values = [random.randbytes(5000) for _ in range(4)]
    read(log)
    for number, file in enumerate(log.cache.directory.iterdir()):
        file.write_bytes(bytes(number * 2500))
    assert read(log) == server.values
    server.values.reverse()
    assert read(log) == server.values


def test_older_relay_resumes_at_a_record(server: Server, log: Log) -> None:
    server.is_old, server.values = True, [random.randbytes(20_000) for _ in range(4)]
    assert log.newest(["masks-0"], 0, "a") == {"masks-0": 0}
    assert read(log) == server.values


def test_parts_shrink_until_they_pass(server: Server, log: Log) -> None:
    body = random.randbytes(80_000)
    Upload(log, body, False).send("updates")
    assert b"".join(server.parts[number] for number in range(len(server.parts))) == body


def test_cache_has_a_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("coppice.record_cache.MOST_BYTES", 1_000_000)
    cache = RecordCache(tmp_path)
    for number in range(30):
        cache.write(f"{number:064}", bytes(100_000))
    assert 7 <= len(list(cache.directory.iterdir())) <= 10
