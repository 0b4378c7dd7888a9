"""Samples are recognised by their hashes. TrainerWorkTest has the guard that chooses among them."""

from typing import Any

import pytest
import torch

from coppice._privacy.samples import HashedSamples
from coppice._trainer import ChangedError


def test_hashes_never_change() -> None:
    assert HashedSamples([(torch.ones(2), {"b": 1, "a": "x"})]).hashes(b"key").hex() == "8930ee185ca5394b"


def test_data_may_change_while_the_script_runs(capsys: pytest.CaptureFixture[str]) -> None:
    data = [1.0, 2.0]
    samples = HashedSamples(data)
    first = samples.hashes(b"key")
    data.insert(0, 3.0)
    assert samples.hashes(b"key")[8:] == first
    data[2] = 1.0
    with pytest.raises(ChangedError):
        samples[2]
    assert samples.hashes(b"key")[8:] == 2 * first[:8] and samples[2] == 1
    assert "take care yourself" not in capsys.readouterr().out
    data[2] = 4.0  # again before a round was trained
    with pytest.raises(ChangedError):
        samples[2]
    assert samples.hashes(b"key") is None and "take care yourself" in capsys.readouterr().out


def test_random_samples_cannot_be_counted(capsys: pytest.CaptureFixture[str]) -> None:
    class Augmented(list):
        def __getitem__(self, index: Any) -> Any:
            return {"image": torch.rand(4), "label": index}

    assert HashedSamples(Augmented(range(60))).hashes(b"key") is None
    assert "take care yourself" in capsys.readouterr().out
