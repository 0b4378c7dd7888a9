"""Turns a raw table into the inputs that a run describes, as Java's TableInputs does."""

import re
import unicodedata
from collections.abc import Sequence
from typing import Any

import numpy as np

from coppice._trainer import Floats, Record
from coppice.refused import Refused

MIN_PEOPLE = 5
MISSING = {"", "?", "na", "n/a", "nan", "null", "#n/a", "#na", "<na>", "\\n", "#value!", "#div/0!"}
BOOLEANS = {"false": 0, "true": 1}
NUMBER = re.compile(r"[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?")


class Table:
    """A copy of a raw table, for data= and test=. Each run prepares it as its data.columns say.

    Args:
        cells: A DataFrame, or a mapping from names to columns. It has one row for each person.
        targets: What your loss takes, [rows, ...]. They are not needed to predict.

    Raises:
        Refused: If their lengths differ.
    """

    def __init__(self, cells: Any, targets: Any = None) -> None:
        self.cells = {_text(name): [_text(cell) for cell in cells[name]] for name in cells}
        self.targets = None if targets is None else np.asarray(targets).copy()
        if len({len(part) for part in (*self.cells.values(), targets) if part is not None}) != 1 or not self.cells:
            raise Refused("A table needs columns and targets of the same length.")

    def __len__(self) -> int:
        return len(next(iter(self.cells.values())))

    def __getitem__(self, row: int) -> Any:
        """Raw cells, so that a row has the same hash whatever the knots are."""
        target = [] if self.targets is None else self.targets[row]
        return {name: cells[row] for name, cells in self.cells.items()}, target


def encode(table: Table, definition: Record, among: Sequence[int] | None = None) -> Floats:
    """The inputs, [rows, inputs]. Raises ValueError if the run's columns do not fit.

    With among, the cells are rounded first, so that five of those rows share each result.
    """
    columns = (definition.get("data") or {}).get("columns", [])
    if not columns or len({_text(column["name"]) for column in columns}) < len(columns):
        raise ValueError("a table needs a run with data.columns, each only once")
    if table.targets is not None and among is None and definition["data"].get("labelGaps"):
        _warn_of_label_gaps(table.targets, definition["data"])
    inputs = []
    for column in columns:
        if (cells := table.cells.get(_text(column["name"]))) is None:
            raise ValueError(f"your table has no column {column['name']}")
        inputs += (_words if column["kind"] == "CATEGORY" else _numbers)(cells, column, among)
    return np.stack(inputs, 1).astype(np.float32)


def _warn_of_label_gaps(targets: Any, data: Record) -> None:
    """The operator chooses the codes, so skipping rows or refusing would tell whether a label occurs."""
    codes, found = data["labelGaps"], ""
    if (mean := data.get("targetMean")) is not None:
        scaled = [(float(code) - mean) / data["targetDeviation"] for code in codes if NUMBER.fullmatch(code)]
        if count := np.isclose(targets.reshape(-1, 1), scaled).sum():
            found = f" {count} of your targets are such codes, and would count as real numbers."
    print(f"Warning: the labels {', '.join(codes)} mean 'missing'; remove such rows from your table.{found}",
          flush=True)


def _text(cell: Any) -> str:
    """Pandas turns 3 into 3.0 once a column has a missing value."""
    text = unicodedata.normalize("NFC", "" if cell is None else str(cell).strip())
    return re.sub(r"^(-?\d+)\.0+$", r"\1", text)


def _folded(word: str) -> str:
    """The genotypes AA, Aa and aa stay three words."""
    lower = word.lower()
    return word if len(lower) == 2 and lower[0] == lower[1] else lower


def _tell(column: Record, cells: list[str], unknown: Any, what: str) -> None:
    if odd := [cell for cell, is_odd in zip(cells, unknown, strict=True) if is_odd and cell.lower() not in MISSING]:
        print(f"{column['name']}: {len(odd)} cells, such as {odd[0]!r}, {what}.", flush=True)


def _words(cells: list[str], column: Record, among: Sequence[int] | None) -> list[Any]:
    listed = [(unicodedata.normalize("NFC", word), i) for i, word in enumerate(column["values"])][::-1]
    exact, folded, other = dict(listed), {_folded(word): i for word, i in listed}, len(listed)
    if BOOLEANS.keys() <= folded.keys():  # PostgreSQL writes t and f
        folded = {"t": folded["true"], "f": folded["false"], **folded}
    found = np.array([exact.get(cell, folded.get(_folded(cell), other)) for cell in cells], int)
    if among is None:
        _tell(column, cells, found == other, "are unknown to the run and count as 'other'")
    else:
        found[np.bincount(found[among], minlength=other + 1)[found] < MIN_PEOPLE] = other
        counts = np.bincount(found[among], minlength=other + 1)
        if counts[other] < MIN_PEOPLE:  # with zeros, the bias minus all words would show them
            found[found == other] = counts.argmax()
    return [found == i for i in range(other + 1)]


def _numbers(cells: list[str], column: Record, among: Sequence[int] | None) -> list[Any]:
    values = np.array(
        [float(cell) if NUMBER.fullmatch(cell) else BOOLEANS.get(cell.lower(), np.nan) for cell in cells], np.float32)
    values[np.isinf(values)] = np.nan
    gaps = np.array(column.get("gaps", []), np.float32)
    if among is None:
        _tell(column, cells, np.isnan(values), "are not numbers and count as missing")
    else:
        values = _without_outer_gaps(values, values[among], gaps)
        values = _rounded(values, values[among])
    values[np.isin(values, gaps)] = np.nan
    marker = []
    if (ramps := column.get("ramps")) and ramps["marksMissing"]:
        marker = [np.isnan(values)]
    if column.get("fill") is not None:
        values[np.isnan(values)] = column["fill"]
    if ramps:
        knots, deviation = np.array(ramps["knots"], np.float32), np.float64(ramps["deviation"])
        inputs = [
            (values.clip(low, high) - low) / np.float32((high - low) * deviation) - np.float32(mean / deviation)
            for low, high, mean in zip(knots[:-1], knots[1:], ramps["means"], strict=True)]
        if ramps.get("linear"):
            centre, spread = column["mean"], column["deviation"]
            clipped = values.clip(np.float32(centre - 15 * spread), np.float32(centre + 15 * spread))
            inputs.append((clipped - np.float32(centre)) / np.float32(spread / 2))
    else:
        inputs = [(values - np.float32(column["mean"])) / np.float32(column["deviation"])]
    return [*(np.where(np.isnan(values), 0, one) for one in inputs), *marker]


def _without_outer_gaps(values: Floats, used: Floats, gaps: Floats) -> Floats:
    """A rare code such as 999 must not be rounded to a real value. Nearer gaps could pick single people."""
    known = np.sort(used[~np.isnan(used)])
    decoded: Floats = values.copy()
    if len(known) >= MIN_PEOPLE:
        high = known[-MIN_PEOPLE]
        low = min(known[MIN_PEOPLE - 1], high)
        decoded[np.isin(values, gaps) & ((values < low - (high - low)) | (values > high + (high - low)))] = np.nan
    return decoded


def _rounded(values: Floats, used: Floats) -> Floats:
    """Microaggregation, as Java's Microaggregation.ofCells. It ignores the knots, so none splits a group."""
    known = np.sort(used[~np.isnan(used)])
    if len(known) < MIN_PEOPLE:
        return np.full_like(values, np.nan)
    high = known[-MIN_PEOPLE]
    low = min(known[MIN_PEOPLE - 1], high)
    usual = known[(known >= low - (high - low)) & (known <= high + (high - low))]
    ends, levels, group, people = [], [], [], 0
    for value, count in zip(*np.unique(usual, return_counts=True), strict=True):
        group.append(float(value))
        people += count
        if people >= MIN_PEOPLE:
            ends.append(value)
            levels.append(value if count >= MIN_PEOPLE else sum(group) / len(group))
            group, people = [], 0
    if not levels:
        return np.full_like(values, np.nan)
    rounded: Floats = np.array(levels, np.float32)[np.searchsorted(ends[:-1], values)]
    rounded[np.isnan(values)] = levels[len(levels) // 2] if len(used) - len(known) < MIN_PEOPLE else np.nan
    return rounded
