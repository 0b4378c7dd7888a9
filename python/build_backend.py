"""Builds the package with setuptools, and adds Java and Coppice if no clone will be there to run them."""

import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from setuptools import build_meta
from setuptools.build_meta import *  # noqa: F403  the other hooks stay as they are

CLONE = Path(__file__).resolve().parents[1]


def is_installers_copy() -> bool:
    """No installer tells a backend about the URL. pip and PDM delete their clones, and uv keeps its own in a cache."""
    return any(
        re.fullmatch(r"(pip-(req-build|install|wheel|download)|pdm-\w+)-.{8}", folder.name)
        or (folder / "CACHEDIR.TAG").is_file()
        for folder in (CLONE, *CLONE.parents))


def build_wheel(
        wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None) -> str:
    script = CLONE / "deploy/release/wheel"
    if not script.is_file():
        sys.exit("These sources lack Coppice's Java part. Install a release's wheel, a whole clone, or its Git URL.")
    if not is_installers_copy():
        return str(build_meta.build_wheel(wheel_directory, config_settings, metadata_directory))
    if sys.platform == "win32":
        sys.exit("Coppice needs Linux or macOS: on Windows, install it in WSL.")
    with tempfile.TemporaryDirectory() as built:
        if subprocess.run([script, sys.executable, built], stdin=subprocess.DEVNULL).returncode:
            sys.exit("Coppice could not be built, and the lines above say why. It needs a JDK 25, or"
                     " COPPICE_DOWNLOAD_JDK=yes, and access to Maven Central. A release's wheel needs neither.")
        wheel, = Path(built).glob("*.whl")
        shutil.move(wheel, Path(wheel_directory, wheel.name))
    return wheel.name
