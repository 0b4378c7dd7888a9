"""The public API keeps the names in tests/names/python.txt. tests/names/append adds new ones."""

import inspect
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import coppice

UNDOCUMENTED = {"cells", "odds", "reader", "targets"}


def parameters(name: str, function: Callable[..., Any]) -> Iterator[str]:
    """One line for each thing that a call may rely on, so that a new parameter changes no line."""
    for position, parameter in enumerate(inspect.signature(function).parameters.values(), 1):
        if parameter.kind is not parameter.POSITIONAL_ONLY:
            yield f"{name}({parameter.name}=)"
        if parameter.kind is not parameter.KEYWORD_ONLY:
            yield f"{name}({parameter.name}=) is argument {position}"
        if parameter.default is not parameter.empty:
            yield f"{name}({parameter.name}=) is optional"


def members(name: str, value: object) -> Iterator[str]:
    """The attributes of an object and the parameters of its methods, and the columns of its data frames."""
    for attribute in set(dir(value)) - set(dir(tuple)) - UNDOCUMENTED:
        if not attribute.startswith("_"):
            yield f"{name}.{attribute}"
            if inspect.isfunction(getattr(type(value), attribute, None)):
                yield from parameters(f"{name}.{attribute}", getattr(value, attribute))


def names(bundle: Path) -> Iterator[str]:
    for name in coppice.__all__:
        value = getattr(coppice, name)
        yield f"coppice.{name}"
        if inspect.isclass(value) and issubclass(value, Exception):  # scripts only catch them
            yield from (f"coppice.{name} is a {parent.__name__}" for parent in value.__mro__[1:-2])
        elif callable(value):
            yield from parameters(f"coppice.{name}", value)
    run = coppice.open(bundle)
    yield from members("coppice.open()", run)
    for frame in ("rounds", "masks", "figures"):
        if hasattr(run, frame):
            yield from (f"coppice.open().{frame}[{column}]" for column in getattr(run, frame).reset_index())
    # A real simulation takes a minute.
    simulated = coppice.reading.SimulatedRun(run.reader, run.definition, [], {}, coppice.reading.Traffic(0, 0))
    yield from members("coppice.simulate()", simulated)
    yield from members("coppice.simulate().traffic", simulated.traffic)


def test_no_documented_name_is_gone(root: Path, bundle: Path) -> None:
    file = root / "tests/names/python.txt"
    pinned = set(file.read_text().splitlines())
    today = set(names(bundle))
    if "COPPICE_APPEND_NAMES" in os.environ:
        pinned |= today
        file.write_text("".join(f"{name}\n" for name in sorted(pinned)))
    assert pinned
    gone = "\n  ".join(sorted(pinned - today))
    assert not gone, (
        f"These documented names no longer work:\n  {gone}\nA break needs a gain for users, and an upgrade step in"
        " CHANGELOG.md. Only then delete their lines in tests/names/python.txt.")
