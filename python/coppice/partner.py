"""What a partner has: its invitation, its key, and its way to the log.

The directory is the one of 'coppice join', so both can continue what the other has begun.
"""

import base64
import datetime
import os
import pathlib
import re
import sys
import time
from dataclasses import dataclass
from typing import IO

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

from coppice.records import Record, digest, integer, octets, text
from coppice.refused import Refused
from coppice.relay import Log, Relay
from coppice.run import Run

EPOCH = datetime.date(1970, 1, 1)
VERSION = "0.1.0.dev0"
FIRST_REASONS = ("DATA", "SAMPLES", "NETWORK", "PRIVACY", "CONSENT")  # all that an older relay knows


def today() -> datetime.date:
    return datetime.datetime.now(datetime.timezone.utc).date()


def public_bytes(key: Ed25519PrivateKey) -> bytes:
    """The public key as in the log."""
    return key.public_key().public_bytes(
        serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)


def is_signed(content: bytes, signature: bytes, key: bytes) -> bool:
    """Whether a signature is genuine. The key is as in the log."""
    try:
        public = serialization.load_der_public_key(key)
        assert isinstance(public, Ed25519PublicKey)
        public.verify(signature, content)
        return True
    except (InvalidSignature, ValueError, AssertionError):
        return False


def voucher_content(agent: Record) -> bytes:
    """What a partner signs for an agent of its own."""
    until = integer(agent["vouchedUntil"]) if agent["vouchedUntil"] else b""
    return digest("Voucher", text(agent["agentId"]), octets(agent["publicKey"]), until)


@dataclass(frozen=True)
class Invitation:
    """What a partner has from the operator."""

    address: str
    partner: str
    secret: Ed25519PrivateKey
    certificate: str | None
    content: bytes = b""  # of its file

    @staticmethod
    def read(path: str | os.PathLike[str]) -> "Invitation":
        try:
            values = read_properties(pathlib.Path(path))
            secret = serialization.load_der_private_key(base64.b64decode(values["secret"]), None)
            assert isinstance(secret, Ed25519PrivateKey)
            assert re.fullmatch("[a-z0-9-]{1,64}", values["partner"])  # it names a directory
            return Invitation(
                values["address"], values["partner"], secret, values.get("certificate"),
                pathlib.Path(path).read_bytes())
        except OSError as e:
            raise Refused(f"There is no readable file {path}: {e.strerror}.") from None
        except (ValueError, KeyError, AssertionError):
            raise Refused(
                f"{path} is not an invitation, or it is damaged. Ask the operator for another one.") from None


class Partner:
    """A partner's directory."""

    def __init__(self, invitation: Invitation, directory: str | os.PathLike[str] | None) -> None:
        self.invitation = invitation
        self.name = invitation.partner
        self.agent = self.name + "-agent"
        self.vouched = EPOCH
        self.directory = pathlib.Path(directory or self.name)
        try:
            self.directory.mkdir(parents=True, exist_ok=True)
            self._lock = lock(self.directory / "lock")
            self.key = self._read_key()
        except OSError as e:
            raise Refused(f"{e.filename} cannot be used: {e.strerror}.") from None

    def close(self) -> None:
        """Lets another process use the directory."""
        self._lock.close()

    def _read_key(self) -> Ed25519PrivateKey:
        path = self.directory / "partner.pem"
        if not path.exists():
            write_secret(path, Ed25519PrivateKey.generate().private_bytes(
                serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        try:
            key = serialization.load_pem_private_key(path.read_bytes(), None)
            assert isinstance(key, Ed25519PrivateKey)
            return key
        except (ValueError, TypeError, AssertionError):
            raise Refused(f"{path} does not hold an Ed25519 key. Without it, ask for a new invitation.") from None

    def connect(self, proxy: str | None) -> Log:
        """Reaches the log. The first call redeems the invitation, later ones renew the voucher."""
        invitation = self.invitation
        if proxy is None and (self.directory / "relay.properties").exists():
            proxy = read_properties(self.directory / "relay.properties").get("relay.proxy")
        relay = Relay(invitation.address, self.name, self.key, invitation.certificate, proxy)
        self.vouch(relay)
        self._write_properties(proxy)
        write_secret(self.directory / "invitation", invitation.content)  # then 'coppice join' needs no argument
        return Log(relay, self.directory)

    def vouch(self, relay: Relay, again: bool = False) -> None:
        """Vouches for the agent for a year, unless it has done so today."""
        if self.vouched == today() and not again:
            return
        self.vouched = today()
        invitation, until = self.invitation, today() + datetime.timedelta(days=365)
        agent = {
            "agentId": self.agent, "publicKey": public_bytes(self.key), "vouchedUntil": (until - EPOCH).days}
        voucher = self.key.sign(voucher_content(agent))
        line = " ".join((
            self.agent, base64.b64encode(public_bytes(self.key)).decode(), self.name,
            base64.b64encode(voucher).decode(), until.isoformat()))
        signature = invitation.secret.sign(digest("RelayInvitation", text(invitation.address), text(line)))
        relay.ask_as_stranger("POST", "/v1/partners", f"{line}\n{base64.b64encode(signature).decode()}".encode())

    def _write_properties(self, proxy: str | None) -> None:
        path = self.directory / "relay.properties"
        lines = [
            "# How this partner reaches the log. All commands that read it take this file:",
            f"#   coppice run list --command-config {path}",
            f"bootstrap.servers={self.invitation.address}",
            f"relay.partner={self.name}",
            f"relay.key={(self.directory / 'partner.pem').resolve().as_posix()}"]
        if self.invitation.certificate:
            lines.append(f"relay.certificate={self.invitation.certificate}")
        if proxy:
            lines.append(f"relay.proxy={proxy}")
        write_secret(path, "".join(line + "\n" for line in lines).encode())

    def report(self, log: Log, run: Run, who: list[str], reason: str | None = None) -> None:
        """Tells the operator, who cannot see this script, that agent or keeper are there, or why they stay away."""
        is_current = log.own_schema("metrics").has("AgentPresent")
        events: list[tuple[str, Record]] = []
        for name in who:
            if is_current:
                events.append(("AgentPresent", {"agentId": name, "version": f"{VERSION} (Python)"}))
            if reason and (is_current or (name == self.agent and reason in FIRST_REASONS)):
                since = int(time.time() * 1000)
                content = digest("AgentAbsent", text(run.id), text(name), text(reason), integer(since))
                events.append(("AgentAbsent", {
                    "agentId": name, "reason": reason, "since": since, "signature": self.key.sign(content)}))
        if events:
            log.write([
                (run.place("metrics"), run.id, {"runId": run.id, "event": (f"io.coppice.schemas.{kind}", event)})
                for kind, event in events])


def listed_partners(log: Log) -> tuple[dict[str, bytes], list[str]]:
    """The keys of the partners that have joined, and the names of those that are only invited."""
    lines = [line.split() for line in log.relay.ask("GET", "/v1/partners").decode().splitlines()]
    joined = {words[2]: base64.b64decode(words[1]) for words in lines if len(words) > 1}
    return joined, [words[0] for words in lines if len(words) == 1]


# ---- Files


def read_properties(path: pathlib.Path) -> dict[str, str]:
    lines = path.read_text().splitlines()
    return dict(line.split("=", 1) for line in lines if "=" in line and not line.startswith("#"))


def write_secret(path: pathlib.Path, content: bytes) -> None:
    """Writes a file that only its owner can read: all of it, or nothing."""
    part = path.with_name(path.name + ".part")
    part.unlink(missing_ok=True)
    with os.fdopen(os.open(part, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o600), "wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    part.replace(path)
    if sys.platform != "win32":  # otherwise a loss of power could bring back the old file
        directory = os.open(path.parent, os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)


def lock(path: pathlib.Path) -> IO[bytes]:
    """Takes a directory for this process. The lock ends with it at the latest."""
    file = path.open("ab")  # noqa: SIM115  closing it would release the lock
    try:
        if sys.platform == "win32":
            import msvcrt
            msvcrt.locking(file.fileno(), msvcrt.LK_NBLCK, 1)
        else:
            import fcntl
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        file.close()
        raise Refused(f"Another process takes part with {path.parent}. Stop it first.") from None
    return file
