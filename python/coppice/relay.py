"""The way to the log: one HTTPS address, the operator's relay."""

import base64
import contextlib
import hashlib
import http.client
import io
import itertools
import os
import re
import ssl
import struct
import threading
import time
import urllib.parse
import urllib.request
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from coppice.record_cache import RecordCache
from coppice.records import Record, Schema, digest, text
from coppice.refused import Refused

WAIT = 20  # seconds that the relay waits for new records; some proxies cut silent connections after 30
SILENCE, LONGEST_SILENCE = 15, 60  # seconds; only silence ends a request, and the next tries wait longer
FIRST_ANSWER = 5  # seconds for the very first attempt: a firewall may drop it without a word
REUSE = 10  # seconds for which an idle connection is used again: a firewall may forget it without a word
PATIENCE = 120  # seconds that a relay may be away; restarting it takes a few
FOREVER = float("inf")
MOST_LOGINS = 5
USUAL_PROXY_PORT = 3128
FIRST_PAUSE, LONGEST_PAUSE = 0.125, 8  # seconds between attempts
PART_BYTES = 900 << 10  # some servers refuse bodies of more than 1 MiB
LEAST_PART_BYTES = 8 << 10
PART_SECONDS = 5  # what a part should take on the link
MOST_PARTS, MOST_VALUES = 10_000, 200
LONGEST_INLINE = 1 << 10  # an index only names longer values
NAMED = -2  # in place of a length: the length and the SHA-256 of the value follow
MISSING_PARTS, ROUND_CLOSED = 409, 410
START, END = 0, 2**63 - 1  # times, for offsets


class RelayError(Refused):
    """The relay refuses a request, or does not answer."""

    def __init__(self, status: int, sentence: str) -> None:
        super().__init__(sentence)
        self.status = status


Attempt = tuple[str, str, bytes, bool]  # method, path, body, and whether the relay may have done it already
Arrived = Callable[[int], None]  # is told the bytes of an answer so far


class BrokenError(Exception):
    """An answer broke off. Its start is the argument."""


@dataclass
class Entry:
    """A record of the log, still encoded. If an index only names its value, that is shorter than its length."""

    topic: str
    partition: int
    offset: int
    timestamp: int
    key: str
    value: bytes
    length: int = 0
    digest: str = ""

    @property
    def place(self) -> str:
        return f"{self.topic}-{self.partition}"


class Progress:
    """Tells what a slow transfer is, and how long it may take."""

    def __init__(self, what: str, total: int) -> None:
        self.what = what
        self.total = total
        self.done = 0  # by earlier requests
        self.start = time.monotonic()
        self.due = 10.0

    def reached(self, more: int) -> None:
        passed, done = time.monotonic() - self.start, self.done + more
        if passed >= self.due and 0 < done < self.total:
            self.due = passed + 60
            print(
                f"{self.what}: {done / 1000:,.0f} kB of {self.total / 1000:,.0f} kB at {done / passed / 125:.0f}"
                f" kbit/s, about {(self.total - done) * passed / done:.0f} s left.", flush=True)


class Relay:
    """Sends requests to a relay. Each can be repeated, so this repeats all that get no answer."""

    def __init__(
            self, address: str, partner: str, key: Ed25519PrivateKey, certificate: str | None, proxy: str | None,
    ) -> None:
        self.address = address
        self.is_away = False  # as far as the owner was told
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

    def ask(self, method: str, path: str, body: bytes = b"", wait: float = 0, patience: float = PATIENCE) -> bytes:
        """Asks as a partner."""
        return self.attempt(lambda: (method, path, body, False), wait, patience)

    def download(self, path: str, wait: float = 0, arrived: Arrived = lambda _: None) -> tuple[bytes, bool]:
        """Asks until at least the start of an answer has arrived. Also returns whether it is whole."""
        try:
            return self.attempt(lambda: ("GET", path, b"", False), wait, FOREVER, arrived), True
        except BrokenError as e:
            return e.args[0], False

    def attempt(
            self, tries: Callable[[], Attempt], wait: float, patience: float, arrived: Arrived | None = None) -> bytes:
        """Asks as a partner. Each try may be another request."""
        token = self.token or self._login(None)
        try:
            return self._answer(tries, token, wait, patience, arrived)
        except LoginError:
            return self._answer(tries, self._login(token), wait, patience, arrived)

    def ask_as_stranger(self, method: str, path: str, body: bytes = b"") -> str:
        """Asks without a login."""
        return self._answer(lambda: (method, path, body, False), "", 0, PATIENCE, None).decode()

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
            self, tries: Callable[[], Attempt], token: str, wait: float, patience: float, arrived: Arrived | None,
    ) -> bytes:
        give_up = time.monotonic() + max(patience, self.patience)
        pause, silence = FIRST_PAUSE, SILENCE
        while True:
            if self.is_closed:
                raise RelayError(0, f"The connection to {self.address} is closed.")
            headers = {
                "Authorization": "Bearer " + token, "Content-Type": "application/octet-stream", "User-Agent": "Coppice"}
            method, path, body, repeated = tries()
            if repeated or pause > FIRST_PAUSE:
                headers["Coppice-Repeated"] = "true"
            is_first = not self.was_reached and pause == FIRST_PAUSE
            try:
                with self._connection(FIRST_ANSWER if is_first else silence + wait) as connection:
                    connection.request(method, path, body or None, headers)
                    line = connection.sock
                    with connection.getresponse() as answer:
                        line.settimeout(silence)
                        content = receive(answer, arrived if answer.status == 200 else None)
                if answer.status == 200:
                    self.was_reached = True
                    if self.is_away:
                        self.is_away = False
                        print(f"The connection to {self.address} is back.", flush=True)
                    return content
                refusal = self._refusal(answer, content)
                if answer.status != 429 and answer.status < 500:
                    raise refusal
                why = str(refusal) if answer.status == 429 else f"status {answer.status}"
            except (OSError, http.client.HTTPException) as e:
                self._fail_if_lasting(e)
                why = str(e)
                if isinstance(e, TimeoutError):
                    silence = min(2 * silence, LONGEST_SILENCE)
            if time.monotonic() + pause > give_up:
                raise RelayError(0, self._silence(why))
            if is_first or pause == LONGEST_PAUSE / 2:
                print(f"{self._silence(why)} Trying again.", flush=True)
                self.is_away = self.was_reached
            time.sleep(pause)
            pause = min(2 * pause, LONGEST_PAUSE)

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


def receive(answer: http.client.HTTPResponse, arrived: Arrived | None) -> bytes:
    """Reads a body. Only with a listener is the start of a broken one of use."""
    if not arrived:
        return answer.read()
    content = bytearray()
    try:
        while piece := answer.read1(1 << 16):
            content += piece
            arrived(len(content))
        if answer.length:
            raise http.client.IncompleteRead(b"", answer.length)
    except (OSError, http.client.HTTPException):
        if content:
            raise BrokenError(bytes(content)) from None
        raise
    return bytes(content)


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

    def __init__(self, relay: Relay, home: Path) -> None:
        self.cache = RecordCache(home)
        self.part_bytes = 2 * LEAST_PART_BYTES  # follows the link
        self.has_index = True  # older relays send whole records, also those of other runs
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

    def newest(self, places: list[str], since: int, run: str) -> dict[str, int]:
        """Like offsets, but may skip records whose keys come again, as compaction does."""
        positions, ends = self.offsets(places, since), self.offsets(places, END)
        last: dict[str, dict[str, int]] = {place: {} for place in places}
        while self.has_index and any(positions[place] < end for place, end in ends.items()):
            found, positions = self._index(positions, 1, run)
            for entry in found:
                if entry.offset < ends[entry.place]:
                    last[entry.place][entry.key] = entry.offset
        return {place: min(last[place].values(), default=min(positions[place], ends[place])) for place in places}

    def fetch(self, positions: dict[str, int], wait: float = WAIT, run: str = "") -> tuple[list[Entry], dict[str, int]]:
        """The next records, and where to read on. Waits if there are none. With a run, others may be left out."""
        found, following = self._index(positions, wait, run)
        for entry in found:
            if entry.digest:
                entry.value = self.cache.read(entry.digest, entry.length)
        missing = [entry for entry in found if len(entry.value) < entry.length]
        return (found, following) if self._download(missing) else ([], positions)

    def _index(self, positions: dict[str, int], wait: float, run: str) -> tuple[list[Entry], dict[str, int]]:
        at = ",".join(f"{place}@{offset}" for place, offset in positions.items())
        route, only = "index" if self.has_index else "records", f"&run={run}" if run else ""
        try:
            answer, is_whole = self.relay.download(f"/v1/{route}?from={at}&wait={wait:.0f}{only}", wait)
        except RelayError as e:
            if e.status != 404 or route == "records":
                raise
            self.has_index = False
            return [], positions
        found: list[Entry] = []
        try:
            size, = struct.unpack_from(">H", answer)
            following = offsets(struct.unpack_from(f"{size}s", answer, 2)[0].decode())
            found.extend(entries(answer, 2 + size, list(following)))
        except struct.error:
            if is_whole:
                raise RelayError(0, "The relay's answer is not a list of records.") from None
            following = positions | {entry.place: entry.offset + 1 for entry in found}
        return found, following

    def _download(self, missing: list[Entry]) -> bool:
        """Completes the values. Returns False if the log has lost one since it made the index."""
        topics = ", ".join(sorted({entry.topic for entry in missing}))
        progress = Progress(f"Receiving {topics}", sum(entry.length - len(entry.value) for entry in missing))
        wrong = set()
        while missing:
            asked = [missing[0], *itertools.takewhile(lambda entry: not entry.value, missing[1:MOST_VALUES])]
            at = ",".join(f"{entry.place}@{entry.offset}" for entry in asked)
            answer, _ = self.relay.download(f"/v1/values?at={at}&skip={len(asked[0].value)}", 0, progress.reached)
            if not answer:
                return False
            progress.done += len(answer)
            rest = io.BytesIO(answer)
            for entry in asked:
                if rest.tell() == len(answer):
                    break
                entry.value += rest.read(entry.length - len(entry.value))
                if len(entry.value) == entry.length and hashlib.sha256(entry.value).hexdigest() != entry.digest:
                    if (where := f"{entry.place}@{entry.offset}") in wrong:
                        raise RelayError(0, f"The relay sends another record for {where} than it has announced.")
                    wrong.add(where)
                    entry.value = b""  # its start may be from a damaged file
                self.cache.write(entry.digest, entry.value)
            missing = [entry for entry in missing if len(entry.value) < entry.length]
        return True

    def read(self, positions: dict[str, int], run: str = "") -> Iterator[Entry]:
        """All records that are there now."""
        ends = self.offsets(list(positions), END)
        while any(positions[place] < end for place, end in ends.items()):
            found, positions = self.fetch(positions, 1, run)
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

    def write(self, records: list[tuple[str, str, Record]], purpose: str = "") -> int:
        """Writes all records, or none. Each has a place and a key. Returns their bytes.

        With a purpose such as run=a&round=7, the relay ends the upload with ROUND_CLOSED once it is too late.
        """
        values = [self.own_schema(place.rsplit("-", 1)[0]).encode(record) for place, _, record in records]
        body = b"".join(packed(place, key, value) for (place, key, _), value in zip(records, values, strict=True))
        for upload in range(PATIENCE):  # a relay that restarts forgets the parts
            try:
                Upload(self, body, upload > 0, purpose).send(records[0][0].rsplit("-", 1)[0])
                for value in values:
                    if len(value) > LONGEST_INLINE:
                        self.cache.write(hashlib.sha256(value).hexdigest(), value)
                return len(body)
            except RelayError as e:
                if e.status != MISSING_PARTS:
                    raise
        raise RelayError(0, f"The relay at {self.relay.address} loses what it gets.")


class Upload:
    """A transaction on its way, in parts of a few seconds. The last part commits."""

    def __init__(self, log: Log, body: bytes, has_tried_commit: bool, purpose: str = "") -> None:
        self.purpose = purpose
        self.log = log
        self.body = body
        self.has_tried_commit = has_tried_commit
        self.path = f"/v1/writes/{uuid.uuid4()}"
        self.parts = self.sent = 0  # what the relay has
        self.length = 0  # of the last try of the next part
        self.start = 0.0

    def send(self, topic: str) -> None:
        progress = Progress(f"Sending {topic}", len(self.body))
        while self.sent < len(self.body):
            self.log.relay.attempt(self._next_try, PART_SECONDS, FOREVER)
            fitting = PART_SECONDS / max(time.monotonic() - self.start, PART_SECONDS / 8)
            if self.length >= self.log.part_bytes or fitting < 1:  # a short rest says little about the link
                self.log.part_bytes = int(self.length * fitting)
            self.parts, self.sent, self.length = self.parts + 1, self.sent + self.length, 0
            progress.reached(self.sent)

    def _next_try(self) -> Attempt:
        """A part shrinks with each try, and the relay keeps the shortest."""
        size = self.length // 4 if self.length else self.log.part_bytes
        self.log.part_bytes = size = min(PART_BYTES, max(size, LEAST_PART_BYTES, 2 * len(self.body) // MOST_PARTS))
        part = self.body[self.sent:self.sent + size]
        self.length, self.start = len(part), time.monotonic()
        purpose = "" if self.has_tried_commit else self.purpose  # the round may have closed with this update
        if self.sent + len(part) < len(self.body):
            return "PUT", f"{self.path}/{self.parts}?{purpose}".rstrip("?"), part, False
        repeated, self.has_tried_commit = self.has_tried_commit, True
        return "POST", f"{self.path}?parts={self.parts + 1}&{purpose}".rstrip("&"), part, repeated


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
        length, named = struct.unpack_from(">i32s", answer, at + 4) if size == NAMED else (size, b"")
        value, = struct.unpack_from(f"{max(size, 0)}s", answer, at + 4)
        at += 4 + (36 if named else len(value))
        topic, partition = places[place].rsplit("-", 1)
        if length >= 0 and key_size >= 0:  # a deleted record has no value
            yield Entry(topic, int(partition), offset, timestamp, key.decode(), value, length, named.hex())


def packed(place: str, key: str, value: bytes) -> bytes:
    """A record that is to be written."""
    return b"".join((
        struct.pack(">H", len(place)), place.encode(),
        struct.pack(">i", len(key.encode())), key.encode(),
        struct.pack(">i", len(value)), value))
