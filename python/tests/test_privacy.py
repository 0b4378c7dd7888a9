"""Blinds and unblinds as docs/privacy-protocol.md says. docs/privacy has an implementation of its own."""

import json
from pathlib import Path

import numpy as np
import private_round
import pytest
from cryptography.hazmat.primitives.asymmetric.mlkem import MLKEM768PrivateKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_der_private_key

from coppice.privacy import Blinder, PadSecret, blinded, opened, total, whole_numbers
from coppice.records import Record


@pytest.mark.parametrize(("kind", "name"), [("DELTA", "delta"), ("IMPORTANCE", "upload")])
def test_updates_are_blinded_as_in_the_test_vectors(root: Path, kind: str, name: str) -> None:
    vectors = json.loads((root / "docs" / "privacy" / "vectors.json").read_text())
    run = {"trustedKeys": vectors["updates"], "privacy": {"range": vectors["range"]}, "encoding": {"delta": "INT32"}}
    for agent, update in vectors["updates"].items():
        secrets = []
        for keeper, encapsulation in update["encapsulations"].items():
            keys = {key: bytes.fromhex(value) for key, value in vectors["keepers"][keeper].items()}
            sent = bytes.fromhex(encapsulation)
            classical = private_round.dh_kem(load_der_private_key(keys["x25519Private"], None), sent[:32])
            quantum_safe = private_round.ml_kem.decapsulate(keys["mlKemPrivate"][-2400:], sent[32:])
            secrets.append(PadSecret(
                bytes.fromhex(vectors["definition"]), vectors["round"], agent, keeper, keys, sent, classical,
                quantum_safe))
        numbers = whole_numbers(run, kind, 0, np.array(update[name], np.float64), 0)
        assert blinded(secrets, kind, vectors["shard"], numbers).hex() == update["blinded " + name]


@pytest.mark.parametrize(("bits", "rate", "size", "one"), [
    (0, 0.1, 4, 2**-28), (8, 0.1, 2, 2**-13), (8, 0.005, 4, 2**-28)])
def test_keepers_take_back_exactly_what_an_agent_has_added(bits: int, rate: float, size: int, one: float) -> None:
    names = ["east", "north"]
    keys = {name: (X25519PrivateKey.generate(), MLKEM768PrivateKey.generate()) for name in names}
    published: dict[str, Record] = {
        name: dict(zip(("x25519", "mlKem"), (
            key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo) for key in pair),
            strict=True))
        for name, pair in keys.items()}
    run = {"trustedKeys": ["a", "b", "c"], "privacy": {"range": 1.0, "keepers": names},
           "encoding": {"delta": "INT32", "bits": bits}, "training": {"learningRate": rate, "learningRateDecay": 0.8}}
    blinder = Blinder(run, b"definition", 3, "a", published)
    values = np.array([0.25, -0.5, 0] + [2**-16] * 100_000, np.float32)
    found = np.frombuffer(blinder.blind("DELTA", 1, values), f"<u{size}")
    for name, sent in zip(names, blinder.encapsulations, strict=True):
        secret = opened(b"definition", 3, "a", name, published[name], keys[name], sent)
        assert secret
        found = total([found, -secret.pad("DELTA", 1, len(values), size)])
    read = found.view(f"<i{size}") * one
    assert np.array_equal(read[:3], values[:3])
    assert read[3:].mean() == pytest.approx(2**-16, rel=0.06)
    assert blinder.blind("DELTA", 1, values) == blinder.blind("DELTA", 1, values)
    assert opened(b"definition", 3, "a", "east", published["east"], keys["east"], b"short") is None
