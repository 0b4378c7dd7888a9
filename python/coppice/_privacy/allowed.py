"""Shows a script's own loop only the samples that the guard for new data allows, and notes which ones it reads.

This protects against accidents only, because a script can always reach its own data in other ways.
"""

import contextlib
import copy
import inspect
import sys
from collections.abc import Iterator, Sequence, Sized
from types import MethodType
from typing import Any

import numpy as np
import numpy.typing as npt
import torch
from torch.utils.data import ConcatDataset, Dataset, Subset

from coppice._privacy.samples import HashedSamples
from coppice._trainer import ChangedError
from coppice.refused import Refused

READ, READ_IN_BULK, CHANGED = 1, 2, 4


class Cohort:
    """The allowed samples of a data set, and what has happened to each in this round."""

    def __init__(self, data: Any, indices: Sequence[int], hashed: HashedSamples | None) -> None:
        """The indices must be ascending. Without hashes, changes of the samples are not noticed."""
        self.places = np.array(indices)  # among the hashes
        if isinstance(data, AllowedSamples):  # a simulated partner's share of a data set
            data, indices = data._coppice.data, data._coppice.indices[self.places].tolist()
        self.data: Any = data
        self.indices: npt.NDArray[np.int64] = np.array(indices)
        self.hashed = hashed
        self.identity = id(data), len(data), self.indices.tobytes(), hashed.known if hashed else None
        self.marks = torch.zeros(len(indices), dtype=torch.uint8, device="cpu")
        self.marks.share_memory_()  # type: ignore[no-untyped-call]  # a loader's workers set them, too
        self.was_read = False
        self.edited: Any = None  # a copy of the data set, once the function has set an attribute such as transform
        self.cuts: dict[str, Any] = {}
        self.selected: Any = None
        if is_hugging_face(data):
            from coppice._privacy.hugging_face import watched

            self.selected = watched(data.select(indices), self.marks)

    def view(self) -> Any:
        """What the function gets. Libraries such as TRL accept only a real data set of Hugging Face."""
        return AllowedSamples(self) if self.selected is None else self.selected

    def sample(self, position: int) -> Any:
        index, place = int(self.indices[position]), int(self.places[position])
        self.marks[position] |= READ
        sample, raw = (self.data[index], None) if self.edited is None else self.edited_sample(index)
        if not self.hashed or self.hashed.is_known(place, sample if raw is None else raw):
            return sample
        if self.edited is None or not self.hashed.is_known(place, self.data[index]):
            self.marks[position] |= CHANGED
            raise ChangedError
        return sample

    def edited_sample(self, index: int) -> tuple[Any, Any]:
        """A sample, and perhaps the same without its transform. That saves reading a picture again for its hash."""
        transform = getattr(self.edited, "transform", None)
        seen: list[Any] = []
        if not (self.hashed and callable(transform)):
            return self.edited[index], None

        def noting(*inputs: Any, **named: Any) -> Any:
            seen.extend(inputs)
            return transform(*inputs, **named)

        twin = copy.copy(self.edited)
        twin.transform = noting
        sample = twin[index]
        return sample, (seen[0], *sample[1:]) if seen and isinstance(sample, tuple) else None

    def batch(self, key: Any) -> Any:
        """The result of indexing with a slice, a list, or the name of a column."""
        if isinstance(key, str):
            return self.cut(self.source()[key])
        if isinstance(key, tuple):  # rows and columns of an array
            return self.cut(self.data)[key]
        positions = np.arange(len(self.indices))[key].tolist()
        self.marks[positions] |= READ_IN_BULK
        indices = self.indices[positions].tolist()
        return picked(self.data, indices) if isinstance(self.data, (list, tuple)) else self.source()[indices]

    def source(self) -> Any:
        return self.data if self.edited is None else self.edited

    def attribute(self, name: str, view: "AllowedSamples") -> Any:
        source = self.source()
        declared = inspect.getattr_static(type(source), name, None)
        if type(source) in (torch.Tensor, np.ndarray, list):
            value = getattr(picked(source, self.indices.tolist()), name)
            self.marks |= READ_IN_BULK if callable(value) else 0
            return value
        if inspect.isfunction(declared):  # methods and properties must see only the allowed samples
            return MethodType(declared, view)
        if isinstance(declared, property):
            return declared.__get__(view)
        if isinstance(source, Subset) and name == "dataset":
            return source.dataset  # its indices are cut instead
        if isinstance(source, ConcatDataset) and name in ("datasets", "cumulative_sizes"):
            return getattr(ConcatDataset(self.parts(source)), name)
        if name not in self.cuts:
            self.cuts[name] = self.cut(getattr(source, name))
        return self.cuts[name]

    def parts(self, whole: ConcatDataset[Any]) -> Iterator["AllowedSamples"]:
        self.marks |= READ_IN_BULK
        for part, start, end in zip(whole.datasets, [0, *whole.cumulative_sizes], whole.cumulative_sizes, strict=False):
            yield AllowedSamples(Cohort(part, [i - start for i in self.indices.tolist() if start <= i < end], None))

    def cut(self, value: Any) -> Any:
        """Keeps only the allowed entries of anything that has one entry per sample."""
        if isinstance(value, str) or not isinstance(value, Sized) or getattr(value, "ndim", 1) == 0:
            return value
        if isinstance(value, dict):
            return {name: self.cut(part) for name, part in value.items()} if type(value) is dict else value
        if len(value) != len(self.data) or not hasattr(value, "__getitem__"):
            return tuple(map(self.cut, value)) if type(value) is tuple else value
        first = next(iter(value))  # type: ignore[call-overload]
        if not isinstance(first.item() if getattr(first, "ndim", 1) == 0 else first, int):  # labels train nothing
            self.marks |= READ_IN_BULK
        return value if len(self.indices) == len(value) else picked(value, self.indices.tolist())

    @contextlib.contextmanager
    def watched(self) -> Iterator[None]:
        """Surrounds a round. Raises ChangedError if a sample has changed, and Refused if none was ever read."""
        self.marks.zero_()
        try:
            yield
            if self.hashed:
                unchecked = np.flatnonzero(self.marks.numpy() == READ_IN_BULK).tolist()
                # A table of Hugging Face is immutable, and a new format or transform shows in any sample.
                for position in unchecked[::1 if self.selected is None else 1 + len(unchecked) // 100]:
                    self.sample(position)
        except (IndexError, TypeError):
            if self.selected is None:
                print(f"Your train function got a view of {len(self.indices)} of your {len(self.data)} samples. If it"
                      " needs a real list or tensor, use list(data) or data[:]. Compute indices from that view.",
                      flush=True)
            raise
        finally:
            self.cuts.clear()
            if self.hashed and (self.marks & CHANGED).any():  # even if the function has caught the error
                self.hashed.forget()
                raise ChangedError
        self.was_read |= bool(self.marks.any())
        if not self.was_read:
            raise Refused(
                "Your train function has not read the data that it got, so no update was sent. Build your DataLoader"
                " inside the function, from its second argument, which has only the samples that the run may use.",
                "SCRIPT")


class AllowedSamples(Dataset[Any]):
    """Stands for the script's data set. Attributes with one entry per sample, such as targets, are cut down, too."""

    _coppice: Cohort

    def __init__(self, cohort: Cohort) -> None:
        vars(self)["_coppice"] = cohort

    def __len__(self) -> int:
        return len(self._coppice.indices)

    def __getitem__(self, key: Any) -> Any:
        key = key.tolist() if hasattr(key, "tolist") else key
        return self._coppice.sample(key) if isinstance(key, int) else self._coppice.batch(key)

    def __iter__(self) -> Iterator[Any]:
        return (self[i] for i in range(len(self)))

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("__", "_coppice")):  # a DataLoader would bypass this class through __getitems__
            raise AttributeError(name)
        return self._coppice.attribute(name, self)

    def __setattr__(self, name: str, value: Any) -> None:
        """Changes a copy, because the original's samples must keep their hashes."""
        if isinstance(value, Sized) and getattr(value, "ndim", 1) > 0 and len(value) == len(self):
            raise Refused(f"Your train function must not replace data.{name}: do that before you pass it.", "SCRIPT")
        self._coppice.edited = copy.copy(self._coppice.source())
        self._coppice.cuts.pop(name, None)
        setattr(self._coppice.edited, name, value)

    def __deepcopy__(self, memo: Any = None) -> "AllowedSamples":
        """A copy has attributes of its own, but reports its reads to the same marks."""
        twin = copy.copy(self._coppice)
        twin.cuts = {}
        return AllowedSamples(twin)

    __copy__ = __deepcopy__


def is_hugging_face(data: Any) -> bool:
    library = sys.modules.get("datasets.arrow_dataset")  # many projects have their own module named datasets
    return library is not None and isinstance(data, library.Dataset)


def picked(values: Any, indices: list[int]) -> Any:
    if isinstance(values, (torch.Tensor, np.ndarray)):
        return values[indices]
    if isinstance(values, Dataset):
        return Subset(values, indices)
    if hasattr(values, "iloc"):
        return values.iloc[indices].reset_index(drop=True)
    return [values[i] for i in indices]
