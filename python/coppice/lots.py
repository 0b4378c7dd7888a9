"""Lets the samples of private runs change only in lots. Otherwise the difference of two sums could show a person."""

import collections
import hmac
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch.utils.data import Dataset

from coppice.partner import write_secret
from coppice.records import octets
from coppice.refused import Refused
from coppice.rules import LEAST_SAMPLES, OWN_LOTS, too_few


class ChangedError(Exception):
    """A sample is no longer what it was."""


class Lots(Dataset[Any]):
    """Chooses the samples to use, and checks each one that is read.

    A line of the file has the samples that came or went at once. So it knows all selections that were ever used: going
    back to an older one, plus one sample, would show that sample, too.
    """

    def __init__(self, data: Any, path: Path, secret: bytes) -> None:
        self.data = data
        self.path = path
        self.secret = hmac.digest(secret, b"coppice.Samples", "sha256")
        self.hashes: list[str] = []
        self.chosen: list[int] = []
        self.unsaved: set[str] = set()
        self.is_random = False
        lines = path.read_text(errors="replace").splitlines() if path.exists() else []
        self.changes = [set(line.split()) for line in lines]
        if not all(re.fullmatch(r"[0-9a-f]{16}-\d+", name) for change in self.changes for name in change):
            raise Refused(f"{path} is damaged: delete it once at least {LEAST_SAMPLES} of your samples have changed.")

    def __getitem__(self, index: int) -> Any:
        sample = self.data[index]
        if not self.is_random and self._hash(sample) != self.hashes[index]:
            raise ChangedError
        return sample

    def _hash(self, sample: Any) -> str:
        return hmac.digest(self.secret, content(sample), "sha256")[:8].hex()

    def usable(self) -> Sequence[int]:
        if not self.is_random and len(self.hashes) != len(self.data):
            self.read()
        return range(len(self.data)) if self.is_random else self.chosen

    def use(self) -> Sequence[int]:
        """The usable samples, once they are on the disk."""
        usable = self.usable()
        if fault := too_few(len(usable)):
            raise Refused(f"Your data have changed: {fault}.", "SAMPLES")
        if self.unsaved:
            changes = [*self.changes, self.unsaved]
            write_secret(self.path, "".join(" ".join(sorted(change)) + "\n" for change in changes).encode())
            self.changes, self.unsaved = changes, set()
        return usable

    def give_up(self) -> None:
        self.is_random = True
        print(f"Your samples differ each time they are read, so new ones cannot be found. {OWN_LOTS}", flush=True)

    def read(self) -> None:
        """Looks at all samples, and chooses again."""
        count = len(self.data)
        if any(content(self.data[i]) != content(self.data[i]) for i in range(0, count, 1 + count // 100)):
            self.give_up()
            return
        print(f"Reading your {count} samples.", flush=True)
        self.hashes = [self._hash(self.data[i]) for i in range(count)]
        copies: collections.Counter[str] = collections.Counter()
        places = {}
        for index, hashed in enumerate(self.hashes):
            copies[hashed] += 1
            places[f"{hashed}-{copies[hashed]}"] = index
        chosen = self._choose(set(places))
        self.chosen = [places[name] for name in chosen]
        self.unsaved = chosen ^ next(self._earlier(), set())
        if len(chosen) < count:
            print(
                f"{count - len(chosen)} of your {count} samples wait: private runs take changes only in lots of"
                f" {LEAST_SAMPLES}, or sums could show them.", flush=True)
        elif self.changes and all(2 * len(chosen & used) < min(count, len(used)) for used in self._earlier()):
            print(
                "Most of your samples count as new. If you have only scaled them differently, the really new ones"
                f" cannot be found. {OWN_LOTS}", flush=True)

    def _earlier(self) -> Iterator[set[str]]:
        """The selections that were used, the newest first."""
        used: set[str] = set()
        for change in self.changes:
            used ^= change
        for change in reversed(self.changes):
            yield used
            used = used ^ change

    def _choose(self, chosen: set[str]) -> set[str]:
        """Leaves out samples until the rest is an earlier selection, or far from all of them."""
        while near := [used for used in self._earlier() if len(used ^ chosen) < LEAST_SAMPLES]:
            if complete := [used for used in near if used <= chosen]:
                return complete[0]
            # Nobody else can guess the order of the hashes, and a restart leaves out the same samples.
            chosen = set(sorted(near[0] & chosen)[LEAST_SAMPLES - len(near[0] - chosen):])
        return chosen


def content(sample: Any) -> bytes:
    """The values of a sample, of any kind that PyTorch can put into a batch."""
    if isinstance(sample, torch.Tensor):
        values = sample.detach().to_dense().cpu()
        sample = (values.float() if values.is_floating_point() else values).numpy()
    if isinstance(sample, Mapping):
        sample = [sample[name] for name in sorted(sample, key=str)]
    if isinstance(sample, (list, tuple)):
        return b"".join(octets(content(part)) for part in sample)
    return np.asarray(sample).tobytes()
