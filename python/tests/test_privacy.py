"""docs/privacy has the protocol's independent implementation. VectorsTest checks Java against the same vectors."""

import subprocess
import sys
from pathlib import Path


def test_vectors_follow_from_the_description(root: Path) -> None:
    subprocess.run([sys.executable, "private_round.py", "vectors.json"], cwd=root / "docs" / "privacy", check=True)
