"""The way to the log: one HTTPS address, the operator's relay."""

import base64
import contextlib
import http.client
import os
import re
import ssl
import struct
import threading
import time
import urllib.parse
import urllib.request
import uuid
from collections.abc import Iterator
from dataclasses import dataclass

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from coppice.records import Record, Schema, digest, text
from coppice.refused import Refused

WAIT = 20  # seconds that the relay waits for new records; some proxies cut silent connections after 30
ANSWER = 30  # seconds for any answer
FIRST_ANSWER = 5  # seconds for the very first attempt: a firewall may drop it without a word
REUSE = 10  # seconds for which an idle connection is used again: a firewall may forget it without a word
PATIENCE = 120  # seconds that a relay may be away; restarting it takes a few
FOREVER = float("inf")
MOST_LOGINS = 5
USUAL_PROXY_PORT = 3128
FIRST_PAUSE, LONGEST_PAUSE = 0.125, 8  # seconds between attempts
PART_BYTES = 900 << 10  # some servers refuse bodies of more than 1 MiB
MISSING_PARTS = 409
START, END = 0, 2**63 - 1  # times, for offsets


class RelayError(Refused):
    """The relay refuses a request, or does not answer."""

    def __init__(self, status: int, sentence: str) -> None:
        super().__init__(sentence)
        self.status = status


@dataclass(frozen=True)
class Entry:
    """A record of the log, still encoded."""

    topic: str
    partition: int
    offset: int
    timestamp: int
    key: str
    value: bytes


class Relay:
    """Sends requests to a relay. Each can be repeated, so this repeats all that get no answer."""

    def __init__(
            self, address: str, partner: str, key: Ed25519PrivateKey, certificate: str | None, proxy: str | None,
    ) -> None:
        self.address = address
        self.partner = partner
        self.key = key
        self.token: str | None = None
        self.lock = threading.Lock()
        if not proxy and not urllib.request.proxy_bypass(address.partition("://")[2]):
            proxy = urllib.request.getproxies().get("https")
        self.proxy, self.proxy_headers = read_proxy(proxy) if proxy else ("", {})
        self.was_reached = False
        self.patience: float = PATIENCE  # at least
        self.is_closed = False  # ends the threads that still use it
        self.tls = ssl.create_default_context()
        if certificate:
            self.tls.load_verify_locations(cadata=base64.b64decode(certificate))
        self.idle: list[tuple[int, float, http.client.HTTPConnection]] = []  # each with its last process and time

    def ask(
            self, method: str, path: str, body: bytes = b"", wait: float = 0, patience: float = PATIENCE,
            repeated: bool = False,
    ) -> bytes:
        """Asks as a partner."""
        token = self.token or self._login(None)
        try:
            return self._answer(method, path, body, token, wait, patience, repeated)
        except LoginError:
            return self._answer(method, path, body, self._login(token), wait, patience, repeated)

    def ask_as_stranger(self, method: str, path: str, body: bytes = b"") -> str:
        """Asks without a login."""
        return self._answer(method, path, body, "", 0, PATIENCE, False).decode()

    def _login(self, expired: str | None) -> str:
        for _ in range(MOST_LOGINS - 1):
            with contextlib.suppress(LoginError):  # a challenge counts once, so a lost answer needs a new one
                return self._login_once(expired)
        return self._login_once(expired)

    def _login_once(self, expired: str | None) -> str:
        with self.lock:
            if self.token is None or self.token == expired:  # else another thread has a new one
                challenge = self.ask_as_stranger("GET", "/v1/challenge")
                content = digest("RelayLogin", text(self.address), text(self.partner), text(challenge))
                signature = base64.b64encode(self.key.sign(content)).decode()
                proof = "\n".join((self.partner, challenge, signature))
                self.token = self.ask_as_stranger("POST", "/v1/login", proof.encode())
            return self.token

    def _answer(
            self, method: str, path: str, body: bytes, token: str, wait: float, patience: float, repeated: bool,
    ) -> bytes:
        give_up = time.monotonic() + max(patience, self.patience)
        pause = FIRST_PAUSE
        while True:
            if self.is_closed:
                raise RelayError(0, f"The connection to {self.address} is closed.")
            headers = {
                "Authorization": "Bearer " + token, "Content-Type": "application/octet-stream", "User-Agent": "Coppice"}
            if repeated:
                headers["Coppice-Repeated"] = "true"
            is_first = not self.was_reached and pause == FIRST_PAUSE
            try:
                with self._connection(FIRST_ANSWER if is_first else ANSWER + wait) as connection:
                    connection.request(method, path, body or None, headers)
                    answer = connection.getresponse()
                    content = answer.read()
                if answer.status == 200:
                    self.was_reached = True
                    return content
                refusal = self._refusal(answer, content)
                if answer.status != 429 and answer.status < 500:
                    raise refusal
                why = str(refusal) if answer.status == 429 else f"status {answer.status}"
            except (OSError, http.client.HTTPException) as e:
                self._fail_if_lasting(e)
                why = str(e)
            if time.monotonic() + pause > give_up:
                raise RelayError(0, self._silence(why))
            if is_first or pause == LONGEST_PAUSE / 2:
                print(f"{self._silence(why)} Trying again.", flush=True)
            time.sleep(pause)
            pause = min(2 * pause, LONGEST_PAUSE)
            repeated = True

    @contextlib.contextmanager
    def _connection(self, timeout: float) -> Iterator[http.client.HTTPConnection]:
        """Lends a connection to one thread. A new one costs two round trips, and the relay charges for it."""
        try:
            process, used, connection = self.idle.pop()
        except IndexError:
            process, used, connection = 0, 0, self._new_connection()
        if process != os.getpid() or time.monotonic() - used > REUSE:  # a fork must not share its parent's
            connection.close()  # the next request opens it again
        connection.timeout = timeout
        if connection.sock:
            connection.sock.settimeout(timeout)
        try:
            yield connection
        except BaseException:
            connection.close()
            raise
        finally:
            self.idle.append((os.getpid(), time.monotonic(), connection))

    def _new_connection(self) -> http.client.HTTPConnection:
        scheme, _, relay = self.address.partition("://")
        if scheme == "http":
            return http.client.HTTPConnection(relay)
        connection = http.client.HTTPSConnection(self.proxy or relay, context=self.tls)
        if self.proxy:
            connection.set_tunnel(relay, headers=self.proxy_headers)
        return connection

    def _silence(self, why: str) -> str:
        silent = f"The relay at {self.address} does not answer ({why})"
        if self.was_reached:
            return silent + "."
        if self.proxy:
            return f'{silent} through the proxy {self.proxy}; if that is the wrong one, give proxy="...".'
        return f'{silent}; if your network needs a proxy, give proxy="http://proxy:3128".'

    def _refusal(self, answer: http.client.HTTPResponse, content: bytes) -> RelayError:
        sentence = content.decode(errors="replace").strip()
        if answer.getheader("Coppice-Login"):
            return LoginError(answer.status, sentence)
        if not sentence or sentence.startswith("<"):
            sentence = f"{self.address} answers with status {answer.status}; is it a relay?"
        return RelayError(answer.status, sentence)

    def _fail_if_lasting(self, reason: Exception) -> None:
        if isinstance(reason, ssl.SSLCertVerificationError):
            raise RelayError(
                0, f"{self.address} shows a certificate that neither the invitation nor this machine trusts. Ask for a"
                " new invitation, or install the certificate of your proxy.") from None
        if re.search("Tunnel connection failed: 40[17]", str(reason)):
            raise RelayError(
                0, "The proxy wants another user and password: give"
                ' proxy="http://user:password@proxy:3128".') from None
        if "Tunnel connection failed: 403" in str(reason):
            raise RelayError(0, f"The proxy does not allow connections to {self.address}: ask who runs it.") from None


def read_proxy(address: str) -> tuple[str, dict[str, str]]:
    """A proxy's host:port, and the header with its password."""
    parts = re.fullmatch(r"(?:https?://)?(?:((?!\w+://).*)@)?([\w.-]+|\[[\w:.]+])(?::(\d{1,5}))?(?:/[^@]*)?", address)
    if not parts or int(parts[3] or 0) > 65535:  # the sentence must not show the password
        raise Refused(
            "proxy or HTTPS_PROXY is not the address of a proxy; write it like http://user:password@proxy:3128.")
    login = base64.b64encode(urllib.parse.unquote(parts[1] or "").encode()).decode()
    return f"{parts[2]}:{parts[3] or USUAL_PROXY_PORT}", {"Proxy-Authorization": "Basic " + login} if login else {}


class LoginError(RelayError):
    """A new login may help."""


class Log:
    """Reads and writes records through a relay. A place is a partition, such as rounds-1."""

    def __init__(self, relay: Relay) -> None:
        self.relay = relay
        self.schemas: dict[int, Schema] = {}
        self.own_schemas: dict[str, Schema] = {}
        lines = relay.ask("GET", "/v1/log").decode().splitlines()
        self.partitions = {topic: int(count) for topic, count in (line.split() for line in lines)}

    def places(self, topic: str) -> list[str]:
        return [f"{topic}-{partition}" for partition in range(self.partitions[topic])]

    def offsets(self, places: list[str], since: int) -> dict[str, int]:
        """The offset of the first record since a time, by place."""
        answer = self.relay.ask("GET", f"/v1/offsets?at={','.join(places)}&since={since}")
        return offsets(answer.decode())

    def fetch(self, positions: dict[str, int], wait: float = WAIT) -> tuple[list[Entry], dict[str, int]]:
        """The next records, and where to read on. Waits if there are none."""
        at = ",".join(f"{place}@{offset}" for place, offset in positions.items())
        answer = self.relay.ask("GET", f"/v1/records?from={at}&wait={wait:.0f}", wait=wait, patience=FOREVER)
        size = int.from_bytes(answer[:2], "big")
        following = offsets(answer[2:2 + size].decode())
        return list(entries(answer, 2 + size, list(following))), following

    def read(self, positions: dict[str, int]) -> Iterator[Entry]:
        """All records that are there now."""
        ends = self.offsets(list(positions), END)
        while any(positions[place] < end for place, end in ends.items()):
            found, positions = self.fetch(positions, 1)
            yield from found

    def schema_of(self, value: bytes) -> Schema:
        """The schema that a record was written with."""
        schema_id = int.from_bytes(value[1:5], "big")
        if schema_id not in self.schemas:
            answer = self.relay.ask("GET", f"/v1/schemas/{schema_id}")
            self.schemas[schema_id] = Schema(schema_id, answer.decode())
        return self.schemas[schema_id]

    def decode(self, entry: Entry) -> Record:
        return self.schema_of(entry.value).decode(entry.value)

    def decode_or_ignore(self, entry: Entry) -> Record | None:
        """Agents next to the brokers may write anything."""
        try:
            return self.decode(entry)
        except Exception as e:  # the library has many
            print(f"{entry.topic}-{entry.partition}, offset {entry.offset}: ignored, because it cannot be read: {e}")
            return None

    def own_schema(self, topic: str) -> Schema:
        """The schema for what partners write."""
        if topic not in self.own_schemas:
            schema_id, schema = self.relay.ask("GET", f"/v1/schemas/{topic}").decode().split("\n", 1)
            self.own_schemas[topic] = Schema(int(schema_id), schema)
        return self.own_schemas[topic]

    def write(self, records: list[tuple[str, str, Record]]) -> int:
        """Writes all records, or none. Each has a place and a key. Returns their bytes."""
        body = b"".join(
            packed(place, key, self.own_schema(place.rsplit("-", 1)[0]).encode(record))
            for place, key, record in records)
        parts = [body[start:start + PART_BYTES] for start in range(0, len(body), PART_BYTES)]
        path = f"/v1/writes/{uuid.uuid4()}"
        for upload in range(PATIENCE):  # a relay that restarts forgets the parts
            for number, part in enumerate(parts[:-1]):
                self.relay.ask("PUT", f"{path}/{number}", part, patience=FOREVER)
            try:
                self.relay.ask(
                    "POST", f"{path}?parts={len(parts)}", parts[-1], patience=FOREVER, repeated=upload > 0)
                return len(body)
            except RelayError as e:
                if e.status != MISSING_PARTS:
                    raise
        raise RelayError(0, f"The relay at {self.relay.address} loses what it gets.")


def offsets(answer: str) -> dict[str, int]:
    """Reads a list such as rounds-1@17,masks-1@3."""
    return {place: int(offset) for place, offset in (word.split("@") for word in answer.split(","))}


def entries(answer: bytes, at: int, places: list[str]) -> Iterator[Entry]:
    """The records in an answer of the relay."""
    _, count = struct.unpack_from(">qi", answer, at)
    at += 12
    for _ in range(count):
        place, offset, timestamp, key_size = struct.unpack_from(">iqqi", answer, at)
        at += 24
        key, at = answer[at:at + max(key_size, 0)], at + max(key_size, 0)
        size, = struct.unpack_from(">i", answer, at)
        value, at = answer[at + 4:at + 4 + max(size, 0)], at + 4 + max(size, 0)
        topic, partition = places[place].rsplit("-", 1)
        if size >= 0 and key_size >= 0:  # a deleted record has no value
            yield Entry(topic, int(partition), offset, timestamp, key.decode(), value)


def packed(place: str, key: str, value: bytes) -> bytes:
    """A record that is to be written."""
    return b"".join((
        struct.pack(">H", len(place)), place.encode(),
        struct.pack(">i", len(key.encode())), key.encode(),
        struct.pack(">i", len(value)), value))
