"""Starts a run on the operator's host."""

import os
import re
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from coppice._pipe.command import as_setting, command
from coppice._saving import NEEDS_EXAMPLE, save
from coppice.reading import OpenedRun, open_run
from coppice.refused import Refused

if TYPE_CHECKING:
    import torch


def start(
        directory: str | os.PathLike[str] = "coalition",
        *,
        model: "torch.nn.Module | str | os.PathLike[str] | None" = None,
        rounds: int | None = None,
        density: float | None = None,
        max_macs: int | str | None = None,
        example: "torch.Tensor | None" = None,
        settings: Mapping[str, Any] | None = None,
        run: str | None = None,
        options: Sequence[str] = (),
) -> OpenedRun:
    """For the operator: defines a run on a running host, as 'coppice run start' does, and returns at once.

    Args:
        directory: That of 'coppice host'.
        model: A module with the initial weights. A file or a name is passed on as --model.
        rounds: As for simulate.
        density: As for simulate.
        max_macs: As for simulate. A module also needs an example.
        example: As for simulate.
        settings: As for simulate.
        run: The run's id. By default, one with today's date and time.
        options: Further words for the command, such as ["--from", "last"] or ["--data", "test.csv"].

    Returns:
        What coppice.open returns. It can follow, finish and export the run.

    Raises:
        Refused: If the command refuses, or a module cannot lose channels.
    """
    home = Path(directory).resolve()
    module = None if model is None or isinstance(model, (str, os.PathLike)) else model
    if isinstance(options, str):
        raise Refused('options= must be a list of words, such as ["--from", "last"].')
    if module is not None and max_macs is not None and example is None:
        raise Refused(NEEDS_EXAMPLE)
    with tempfile.TemporaryDirectory() as scratch:
        if module is not None:
            save(module, model := Path(scratch, "network.npz"), example)
        named = {
            "coalition": home, "model": model, "rounds": rounds, "density": density, "max-macs": max_macs, "run": run}
        printed = command(
            home, "run", "start", *(f"--{name}={value}" for name, value in named.items() if value is not None),
            *(f"--set={key}={as_setting(value)}" for key, value in (settings or {}).items()), *map(str, options))
    defined = re.findall(r"^Run (\S+) (?:is defined|already exists)", printed, re.MULTILINE)
    if not defined:
        raise Refused("No run was defined, so leave out --dry-run and --help.")
    opened = open_run(home, defined[-1])
    opened._started = module, example
    return opened
