"""Notes what a loop reads of a Hugging Face data set. Only scripts that pass such a data set import this module."""

import inspect
from collections.abc import Iterator
from typing import Any

import numpy as np
import torch
from datasets import Dataset

from coppice._privacy.allowed import READ_IN_BULK


class Marks:
    """Methods such as with_format make deep copies of a data set, which must report to the same marks."""

    def __init__(self, marks: torch.Tensor) -> None:
        self.marks = marks

    def __deepcopy__(self, memo: Any) -> "Marks":
        return self

    def note(self, key: Any = slice(None)) -> None:
        self.marks.numpy()[key] |= READ_IN_BULK


class WatchedDataset(Dataset):  # type: ignore[misc]
    """Methods such as map return plain data sets, so using any method counts as reading all samples."""

    _coppice: Marks

    def __getitem__(self, key: Any) -> Any:
        found = super().__getitem__(key)
        self._coppice.note(slice(None) if isinstance(key, str) else key if isinstance(key, slice) else np.asarray(key))
        return found

    def __iter__(self) -> Iterator[Any]:
        self._coppice.note()
        yield from super().__iter__()

    def __getattribute__(self, name: str) -> Any:
        value = super().__getattribute__(name)
        # Functions such as concatenate_datasets call no method, but need the fingerprint for their result.
        if name == "_fingerprint" or (inspect.ismethod(value) and not name.startswith("_")):
            self._coppice.note()
        return value


def watched(data: Dataset, marks: torch.Tensor) -> Dataset:
    """Takes a data set that nobody else holds."""
    data._coppice, data.__class__ = Marks(marks), WatchedDataset
    return data
