"""The secrets of private runs: pads blind updates, and unblind their sum. docs/privacy-protocol.md describes them."""

import hmac
import math
from collections.abc import Iterable
from secrets import randbits
from typing import Any

import numpy as np
import numpy.typing as npt
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric.mlkem import MLKEM768PrivateKey, MLKEM768PublicKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.serialization import load_der_public_key

from coppice.records import Floats, Record, digest, integer, octets, text, update_encoding

Numbers = npt.NDArray[Any]

UPLOAD_UNIT = 2.0**-32
EXACT_SHARES = 64  # with differential privacy, an agent's numbers stay below 2^24, so a float holds them exactly
X25519_BYTES = 32  # of an encapsulation


def width(run: Record, kind: str) -> int:
    """Bytes of a blinded number."""
    if kind == "IMPORTANCE":
        return 8
    return 2 if run["privacy"].get("epsilon") is None and update_encoding(run, kind) == "INT16" else 4


def limit(run: Record, kind: str) -> int:
    """The largest number in a sum."""
    return 1 << 8 * width(run, kind) - 2


def unit(run: Record, kind: str, number: int) -> float:
    """What the number 1 means in a blinded shard of a round."""
    if kind == "IMPORTANCE":
        return UPLOAD_UNIT
    privacy, agents = run["privacy"], len(run["trustedKeys"])
    largest = privacy["range"]
    if width(run, kind) == 2:
        for _ in range(number):  # unlike a power, products have the same bits in every language
            largest *= run["training"]["learningRateDecay"]
    largest *= agents
    if privacy.get("epsilon") is not None:
        draws = float(run["rounds"]) * len(privacy["keepers"])
        room = 40 * run["training"]["learningRate"] * math.sqrt(draws) / privacy["epsilon"]
        largest = privacy["range"] * max(agents, EXACT_SHARES) + room
    fraction, exponent = math.frexp(largest / limit(run, kind))  # a logarithm could round to the wrong power
    return math.ldexp(1, exponent - (fraction == 0.5))


def sensitivity(run: Record, number: int) -> float:
    """The longest vector that a record may add to the sum of a round with differential privacy, in units."""
    rate = float(run["training"]["learningRate"] * run["training"]["learningRateDecay"]**number)
    return rate / unit(run, "DELTA", number)


def noise(secret: bytes, shard: int, count: int, deviation: float) -> Numbers:
    """Normal numbers by the method of Box and Muller. The same secret gives the same ones, also after a crash."""
    key = hkdf_expand(secret, digest("Pad", text("DELTA"), integer(shard)))
    stream = Cipher(algorithms.AES(key), modes.CTR(bytes(16))).encryptor().update(bytes(16 * count))
    uniform = ((np.frombuffer(stream, "<u8") >> np.uint64(11)) + 1.0) * 2.0**-53
    normal = np.sqrt(-2 * np.log(uniform[::2])) * np.cos(2 * np.pi * uniform[1::2])
    numbers: Numbers = np.rint(deviation * normal).astype("<i4").view("<u4")
    return numbers


def hkdf_extract(secret: bytes) -> bytes:
    return hmac.digest(bytes(32), secret, "sha256")


def hkdf_expand(secret: bytes, info: bytes) -> bytes:
    return hmac.digest(secret, info + b"\x01", "sha256")  # 32 bytes


def dh_secret(shared: bytes, encapsulation: bytes, receiver: bytes) -> bytes:
    """RFC 9180, section 4.1, with X25519 and HKDF-SHA256."""
    suite = b"HPKE-v1KEM" + (0x0020).to_bytes(2, "big")
    extracted = hkdf_extract(suite + b"eae_prk" + shared)
    length = (32).to_bytes(2, "big")
    return hkdf_expand(extracted, length + suite + b"shared_secret" + encapsulation + receiver)


class PadSecret:
    """A secret that an agent and a keeper share for one update. It gives a pad for each shard."""

    def __init__(
            self, definition: bytes, number: int, agent: str, keeper: str, keys: Record, encapsulation: bytes,
            classical: bytes, quantum_safe: bytes,
    ) -> None:
        self.secret = hkdf_extract(classical + quantum_safe)
        self.context = digest(
            "PadSecret", octets(definition), integer(number), text(agent), text(keeper), octets(keys["x25519"]),
            octets(keys["mlKem"]), octets(encapsulation))

    def pad(self, kind: str, shard: int, count: int, size: int) -> Numbers:
        """So many unsigned numbers of this size in bytes."""
        key = hkdf_expand(self.secret, digest("Pad", octets(self.context), text(kind), integer(shard)))
        stream = Cipher(algorithms.AES(key), modes.CTR(bytes(16))).encryptor()
        return np.frombuffer(stream.update(bytes(count * size)), f"<u{size}")


class Blinder:
    """Hides one update under the pads of all keepers."""

    def __init__(self, run: Record, definition: bytes, number: int, agent: str, keepers: dict[str, Record]) -> None:
        self.run = run
        self.number = number
        self.seed = randbits(128)  # lives as long as the pads, so that no pad hides two roundings of a shard
        self.secrets = []
        self.encapsulations = []
        for keeper in run["privacy"]["keepers"]:
            keys = keepers[keeper]
            receiver, ml_kem = load_der_public_key(keys["x25519"]), load_der_public_key(keys["mlKem"])
            assert isinstance(receiver, X25519PublicKey) and isinstance(ml_kem, MLKEM768PublicKey)
            ephemeral = X25519PrivateKey.generate()
            sent = ephemeral.public_key().public_bytes_raw()
            classical = dh_secret(ephemeral.exchange(receiver), sent, receiver.public_bytes_raw())
            quantum_safe, sent_too = ml_kem.encapsulate()
            self.encapsulations.append(sent + sent_too)
            self.secrets.append(PadSecret(
                definition, number, agent, keeper, keys, sent + sent_too, classical, quantum_safe))

    def blind(self, kind: str, shard: int, values: Floats) -> bytes:
        """The bytes of a shard."""
        numbers = whole_numbers(self.run, kind, self.number, values, self.seed + shard)
        return blinded(self.secrets, kind, shard, numbers)


def whole_numbers(run: Record, kind: str, number: int, values: Floats, seed: int) -> Numbers:
    """Clipped multiples of the unit. In 16 bits rounding is stochastic, so that small values count on average."""
    size, largest = width(run, kind), limit(run, kind)
    units = values.astype(np.float64) / unit(run, kind, number)
    rounded = np.floor(units + np.random.default_rng(seed).random(len(units))) if size == 2 else np.rint(units)
    most = largest // len(run["trustedKeys"])
    numbers: Numbers = rounded.clip(-largest, largest).astype(np.int64).clip(-most, most).astype(f"<i{size}")
    return numbers


def blinded(secrets: list[PadSecret], kind: str, shard: int, numbers: Numbers) -> bytes:
    """Whole numbers plus all pads."""
    pads = (secret.pad(kind, shard, len(numbers), numbers.itemsize) for secret in secrets)
    return total([numbers.view(f"<u{numbers.itemsize}"), *pads]).tobytes()


def total(summands: Iterable[Numbers]) -> Numbers:
    """The sum, which wraps."""
    first, *others = summands
    result: Numbers = first.copy()
    for summand in others:
        result += summand
    return result


def opened(
        definition: bytes, number: int, agent: str, keeper: str, published: Record,
        keys: tuple[X25519PrivateKey, MLKEM768PrivateKey], encapsulation: bytes,
) -> PadSecret | None:
    """The secret that an agent has sent to a keeper. An invalid encapsulation has none; the sum is then void."""
    x25519, ml_kem = keys
    sent = encapsulation[:X25519_BYTES]
    try:
        shared = x25519.exchange(X25519PublicKey.from_public_bytes(sent))
        quantum_safe = ml_kem.decapsulate(encapsulation[X25519_BYTES:])
    except (ValueError, UnsupportedAlgorithm):
        return None
    classical = dh_secret(shared, sent, x25519.public_key().public_bytes_raw())
    return PadSecret(definition, number, agent, keeper, published, encapsulation, classical, quantum_safe)
