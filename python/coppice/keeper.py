"""A partner's keeper: it takes back the pads of a round, so that the sum of all updates can be read, and no other."""

import base64
import math
from pathlib import Path

import numpy as np
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.mlkem import MLKEM768PrivateKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey

from coppice.model import Snapshot
from coppice.noise import cost_of_round
from coppice.partner import EPOCH, Partner, is_signed, public_bytes, today, voucher_content, write_secret
from coppice.privacy import Numbers, hkdf_expand, hkdf_extract, noise, opened, sensitivity, total, width
from coppice.records import Record, digest, integer, octets, text
from coppice.refused import Refused
from coppice.relay import Log
from coppice.run import SLACK_MILLIS, Run
from coppice.sets import Keys, Sets
from coppice.update import submissions, submit


def keys_digest(run: Run, keeper: str, keys: Record) -> bytes:
    """What a partner signs for its keeper."""
    return digest("KeeperKeys", octets(run.digest), text(keeper), octets(keys["x25519"]), octets(keys["mlKem"]))


class Memory:
    """What a keeper must not forget: its keys for a run, and which list of contributors it has unblinded last.

    It is one file, because both must be lost together. With the keys alone, a round could be unblinded in two ways,
    and the difference of two sums tells single updates.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        if path.exists():
            try:
                words = [line.split() for line in path.read_text().splitlines()]
                x25519, ml_kem = (
                    serialization.load_der_private_key(base64.b64decode(line[1]), None) for line in words[:2])
                assert isinstance(x25519, X25519PrivateKey) and isinstance(ml_kem, MLKEM768PrivateKey)
                self.keys: tuple[X25519PrivateKey, MLKEM768PrivateKey] = x25519, ml_kem
                self.round, self.answered = int(words[2][1]), bytes.fromhex(words[2][2])
            except (ValueError, IndexError, AssertionError):
                raise Refused(
                    f"{path} is damaged, or from 'coppice join'. Continue this run with that command, or start"
                    " a new run.", "KEYS") from None
        else:
            self.keys = X25519PrivateKey.generate(), MLKEM768PrivateKey.generate()
            self.remember(-1, b"")

    def remember(self, number: int, answered: bytes) -> None:
        """Returns when it is on the disk."""
        self.round, self.answered = number, answered
        x25519, ml_kem = (base64.b64encode(key.private_bytes(
            serialization.Encoding.DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())).decode()
            for key in self.keys)
        answer = f"answered {number} {answered.hex() or '00'}"
        write_secret(self.path, f"x25519 {x25519}\nml-kem {ml_kem}\n{answer}\n".encode())

    def published(self) -> Record:
        x25519, ml_kem = (key.public_key().public_bytes(
            serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo) for key in self.keys)
        return {"x25519": x25519, "mlKem": ml_kem}


class Keeper:
    """Unblinds the sums of one run. Only signatures count, because the operator writes the ledger."""

    def __init__(self, log: Log, run: Run, partner: Partner) -> None:
        self.log = log
        self.run = run
        self.partner = partner
        self.question: Keys | None = None  # the partners of a sum that waits for the owner's yes
        self.absence: str | None = None
        directory = partner.directory / "keeper"
        directory.mkdir(exist_ok=True)
        self.path = directory / f"{run.id}.keys"
        if not self.path.exists():
            self.check_vouchers()
        self.memory = Memory(self.path)
        self.agents = {
            agent["agentId"]: agent for agent in run.definition["trustedKeys"]
            if is_signed(voucher_content(agent), agent["voucher"], run.partners.get(agent["partner"], b""))}

    def check_vouchers(self) -> None:
        for agent in self.run.definition["trustedKeys"]:
            genuine = is_signed(voucher_content(agent), agent["voucher"], self.run.partners.get(agent["partner"], b""))
            if not genuine or agent["vouchedUntil"] < (today() - EPOCH).days:
                raise Refused(
                    f"Run {self.run.id}: partner {agent['partner']} does not vouch for agent {agent['agentId']}, or no"
                    " longer. It must take part again before the next run is defined.", "VOUCHER")

    def joined(self) -> Record:
        """What the keeper writes to join the run."""
        keys = self.memory.published()
        keys["signature"] = self.partner.key.sign(keys_digest(self.run, self.partner.name, keys))
        return {
            "agentId": self.partner.name,
            "sampleCount": 1,
            "maxWeight": 1,
            "publicKey": public_bytes(self.partner.key),
            "keeperKeys": keys,
        }

    def check_published(self, keys: Record) -> None:
        if keys["x25519"] != self.memory.published()["x25519"]:
            raise Refused(
                f"Keeper {self.partner.name} lacks its keys for run {self.run.id}. If it runs twice, stop this copy."
                " Otherwise they are lost: start a new run.", "KEYS")

    def check_closed(self, number: int) -> None:
        if number > self.memory.round:
            raise Refused(
                f"{self.path} is older than run {self.run.id}: it is from a backup, or another process has answered"
                " for this partner. Start a new run.", "KEYS")

    def answer(self, named: Record, list_digest: bytes, opened_round: Record, start: Snapshot) -> bool:
        """Unblinds the sum of these contributors, or says why not. Returns False while its owner has not agreed."""
        if self.question and not self.is_agreed(self.question):
            return False
        number = named["round"]
        if number < self.memory.round or (number == self.memory.round and list_digest != self.memory.answered):
            self.refuse(number, "it was unblinded before with other contributors", "RESTORED")
        trusted = {agent["agentId"]: agent["publicKey"] for agent in self.run.definition["trustedKeys"]}
        found = submissions(self.log, self.run, opened_round["openedAt"] - SLACK_MILLIS, trusted)
        updates = [found.get(contributor["submissionDigest"], {}) for contributor in named["contributors"]]
        if not self.is_agreed(self.check(named, updates, start)):
            return False
        own = self.run.definition["privacy"]["keepers"].index(self.partner.name)
        published = self.memory.published()
        secrets = [
            opened(
                self.run.digest, number, update["agentId"], self.partner.name, published, self.memory.keys,
                update["blinding"]["encapsulations"][own])
            for update in updates]

        def unblind(kind: str, shard: int, part: slice) -> bytes:
            count, size = part.stop - part.start, width(self.run.definition, kind)
            pads = [secret.pad(kind, shard, count, size) for secret in secrets if secret]
            taken = -total([np.zeros(count, f"<u{size}"), *pads])
            if self.run.has_differential_privacy and kind == "DELTA":  # agents send no other kind in such a run
                taken += self.noise(number, list_digest, shard, count)
            return taken.tobytes()

        self.memory.remember(number, list_digest)  # before anybody can read the answer
        submit(
            self.log, self.run, self.partner.key,
            {"round": number, "agentId": self.partner.name, "maskVersion": start.mask_version, "weight": 1,
             "unblinds": list_digest},
            {"DELTA": int(start.mask.sum()), "IMPORTANCE": len(start.mask) if opened_round["importance"] else 0},
            unblind)
        return True

    def noise(self, number: int, list_digest: bytes, shard: int, count: int) -> Numbers:
        """All the noise that the guarantee needs. Two answers must have the same, or their mean would have less."""
        keys = hkdf_extract(b"".join(key.private_bytes_raw() for key in self.memory.keys))
        secret = hkdf_expand(keys, digest("Noise", octets(self.run.digest), integer(number), octets(list_digest)))
        deviation = sensitivity(self.run.definition, number) / math.sqrt(cost_of_round(self.run.definition))
        return noise(secret, shard, count, deviation)

    def is_agreed(self, partners: Keys) -> bool:
        """A sum without a straggler shows as much as a run without it."""
        sets = Sets(self.partner.directory)
        absence = None if self.run.has_differential_privacy else sets.absence(partners)
        if sets.retired(self.run.partners):
            absence, partners = "RETIRED", self.run.partners
        if absence != self.absence:
            self.partner.report(self.log, self.run, [self.partner.name], absence)
            if absence == "RETIRED":
                print(sets.about_retired(self.run), flush=True)
            elif absence:
                print(f"Run {self.run.id} waits for your yes to a sum of {', '.join(sorted(partners))}.", flush=True)
        self.absence, self.question = absence, partners if absence else None
        return not absence

    def check(self, named: Record, updates: list[Record], start: Snapshot) -> Keys:
        """Returns the partners of the contributors."""
        number = named["round"]
        seen = set()
        partners = set()
        for contributor, update in zip(named["contributors"], updates, strict=True):
            agent = contributor["agentId"]
            if agent in seen:
                self.refuse(number, f"agent {agent} is listed twice")
            seen.add(agent)
            if (update.get("agentId"), update.get("runId"), update.get("round")) != (agent, self.run.id, number):
                self.refuse(number, f"the log has no such update that agent {agent} has signed")
            if update["blinding"]["start"] != start.digest():
                self.refuse(number, f"agent {agent} started from another model than the log says")
            if agent in self.agents:
                partners.add(self.agents[agent]["partner"])
        least = self.run.definition["privacy"]["quorum"]
        if len(partners) < least:
            self.refuse(number, f"it has updates of only {len(partners)} known partners, and needs {least}")
        return {name: self.run.partners[name] for name in partners}

    def refuse(self, number: int, because: str, reason: str = "LOG") -> None:
        raise Refused(
            f"Keeper {self.partner.name} does not unblind round {number} of run {self.run.id}: {because}.", reason)


def forget(partner: Partner, finished: set[str]) -> None:
    """Deletes the keys of finished runs. From now on, nobody can read what was sent to this keeper."""
    for path in partner.directory.glob("keeper/*.keys"):
        if path.stem in finished:
            path.unlink()
