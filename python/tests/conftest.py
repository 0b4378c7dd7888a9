"""What all tests share. Some start the clone's build of Coppice."""

from pathlib import Path

import pytest
import torch

ROOT = Path(__file__).resolve().parents[2]
torch.set_num_threads(1)  # more would wait for each other on a busy machine, and these networks are small


@pytest.fixture
def root() -> Path:
    return ROOT


@pytest.fixture
def bundle() -> Path:
    """A stored open run."""
    return ROOT / "core/audit/src/test/resources/bundles/fedavg-open"
