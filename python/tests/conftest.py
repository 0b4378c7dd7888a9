"""What all tests share. Some start the clone's build of Coppice."""

from pathlib import Path

import pytest
import torch

ROOT = Path(__file__).resolve().parents[2]
torch.set_num_threads(1)  # more would wait for each other on a busy machine, and these networks are small


@pytest.fixture(params=["cpu", "cuda"] if torch.cuda.is_available() else ["cpu"])
def device(request: pytest.FixtureRequest) -> str:
    """The trainers' tests run on a GPU, too, where there is one."""
    return request.param


@pytest.fixture
def root() -> Path:
    return ROOT


@pytest.fixture
def bundle() -> Path:
    """A stored open run."""
    return ROOT / "core/audit/src/test/resources/bundles/fedavg-open"
