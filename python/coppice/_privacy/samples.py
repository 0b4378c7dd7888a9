"""Recognises samples, so that the child process can guard private runs against differencing attacks."""

import dataclasses
import hmac
from collections.abc import Mapping
from typing import Any

import numpy as np
import torch
from torch.utils.data import Dataset

from coppice._trainer import UNGUARDED, ChangedError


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
        if not self.is_known(index, sample):
            self.forget()
            raise ChangedError
        return sample

    def is_known(self, index: int, sample: Any) -> bool:
        return self.is_random or self.known[index:index + 1] == [self._hash(sample)]

    def forget(self) -> None:
        """Drops the hashes after a sample has changed."""
        if self.has_changed:  # twice in a row
            self._give_up()
        self.known, self.has_changed = [], True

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
    """The values of a sample, of any kind that a collate_fn can put into a batch."""
    if isinstance(sample, torch.Tensor):
        values = sample.detach().to_dense().cpu()
        sample = (values.float() if values.is_floating_point() else values).numpy()
    if not isinstance(sample, (Mapping, list, tuple)) and holds_addresses(sample):
        sample = sample.tolist() if hasattr(sample, "tolist") else fields(sample)
    if isinstance(sample, Mapping):
        sample = [sample[name] for name in sorted(sample, key=str)]
    if isinstance(sample, list) and set(map(type, sample)) == {int} and (tokens := np.array(sample)).dtype == np.int64:
        return np.stack([np.full(len(tokens), 8, ">i8").view(np.int64), tokens], 1).tobytes()  # as below, but fast
    if isinstance(sample, (list, tuple)):
        return b"".join(len(part).to_bytes(8, "big") + part for part in map(content, sample))
    return np.asarray(sample).tobytes()


def holds_addresses(sample: Any) -> bool:
    """Whether NumPy would give the addresses of objects, which differ after a restart."""
    is_array = hasattr(sample, "__array__") or hasattr(type(sample), "__array_interface__")
    return np.asarray(sample).dtype == object if is_array else not np.isscalar(sample)


def fields(sample: Any) -> Any:
    """The attributes of an object such as a dataclass or a graph; otherwise its text."""
    if dataclasses.is_dataclass(sample):
        return [getattr(sample, field.name) for field in dataclasses.fields(sample)]
    if hasattr(sample, "to_dict"):
        return sample.to_dict()
    return {name: value for name, value in getattr(sample, "__dict__", {}).items() if name[0] != "_"} or repr(sample)
