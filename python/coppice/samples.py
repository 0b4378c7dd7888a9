"""Recognises samples, so that the child process can guard private runs against differencing attacks."""

import hmac
from collections.abc import Mapping
from typing import Any

import numpy as np
import torch
from torch.utils.data import Dataset

from coppice.trainer import UNGUARDED, ChangedError


class HashedSamples(Dataset[Any]):
    """Checks that each sample that is read is still the one whose hash the guard has seen."""

    def __init__(self, data: Any) -> None:
        self.data = data
        self.key = b""
        self.known: list[bytes] = []
        self.has_changed = False  # since the last round that was trained
        self.is_random = False

    def __getitem__(self, index: int) -> Any:
        sample = self.data[index]
        if not self.is_random and self._hash(sample) != self.known[index]:
            if self.has_changed:  # twice in a row
                self._give_up()
            self.known, self.has_changed = [], True
            raise ChangedError
        return sample

    def hashes(self, key: bytes) -> bytes | None:
        count = len(self.data)
        if not self.is_random and len(self.known) != count:
            if any(content(self.data[i]) != content(self.data[i]) for i in range(0, count, 1 + count // 100)):
                self._give_up()
            else:
                print(f"Reading your {count} samples.", flush=True)
                self.key = key
                self.known = [self._hash(self.data[i]) for i in range(count)]
        return None if self.is_random else b"".join(self.known)

    def _hash(self, sample: Any) -> bytes:
        """The guard's history depends on it, so it must never change."""
        return hmac.digest(self.key, content(sample), "sha256")[:8]

    def _give_up(self) -> None:
        self.is_random = True
        print(f"Your samples differ each time they are read, so new ones cannot be found. {UNGUARDED}", flush=True)


def content(sample: Any) -> bytes:
    """The values of a sample, of any kind that PyTorch can put into a batch."""
    if isinstance(sample, torch.Tensor):
        values = sample.detach().to_dense().cpu()
        sample = (values.float() if values.is_floating_point() else values).numpy()
    if isinstance(sample, Mapping):
        sample = [sample[name] for name in sorted(sample, key=str)]
    if isinstance(sample, (list, tuple)):
        return b"".join(len(part).to_bytes(8, "big") + part for part in map(content, sample))
    return np.asarray(sample).tobytes()
