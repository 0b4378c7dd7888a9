"""Large values of records on a partner's disk. 'coppice join' and 'coppice result' share the files."""

import contextlib
import hashlib
import os
import shutil
from pathlib import Path

MOST_BYTES = 1_000_000_000
BLOCK = 4096


class RecordCache:
    """Files are named by their SHA-256. The relay still says what the log holds, and a damaged file is missing."""

    def __init__(self, home: Path) -> None:
        self.directory = home / "record-cache"
        self.room = 0  # bytes that may be written before the next look at the directory

    def read(self, digest: str, length: int) -> bytes:
        """The verified value, or else an unverified start of it, which may be empty."""
        with contextlib.suppress(OSError), (self.directory / digest).open("rb") as file:
            value = file.read(length)
            os.utime(file.name)
            if len(value) < length or hashlib.sha256(value).hexdigest() == digest:
                return value
        return b""

    def write(self, digest: str, value: bytes) -> None:
        """Keeps a value or its start, if the disk allows that."""
        self.room -= len(value) + BLOCK
        with contextlib.suppress(OSError):
            self.directory.mkdir(exist_ok=True)
            (self.directory / digest).write_bytes(value)
        if self.room < 0:
            with contextlib.suppress(OSError):  # the next write tries again
                self._trim()

    def _trim(self) -> None:
        """Deletes the least recently used. The cache takes at most a quarter of the space that is free."""
        files = sorted((f.stat().st_mtime, f.stat().st_size + BLOCK, f) for f in self.directory.glob("[0-9a-f]" * 64))
        total = sum(size for _, size, _ in files)
        limit = min(MOST_BYTES, (total + shutil.disk_usage(self.directory).free) // 4)
        for _, size, file in files:
            if total > limit - limit // 10:
                file.unlink(missing_ok=True)
                total -= size
        self.room = limit // 10
