"""Shrinks a pretrained network through a host and three partners with 300 photos each. Needs ONNX Runtime.

    python tests/benchmarks/pretrained.py PHOTOS "OPTIONS" ...

PHOTOS has one folder per class, or the folders train and test with those. A class 'metal' is left out. 900 photos are
drawn for the partners, and the operator tests on all others. Each further argument has the options of one
'run start', such as "--model resnet50.onnx --max-macs 100M", or "" for the default network. docs/camera.md shows how
to export such a file. At the end, ONNX Runtime times all resulting models side by side.

Bytes include TLS. They and the CPU time count from 'run start' until every partner has its model.
"""

import pathlib
import random
import shutil
import statistics
import sys
import time

import numpy as np
import onnxruntime

from harness import OURS, PARTNERS, Trial, start_coalition

FAST_LINK = 1e9
TRAINING_PHOTOS = 900
ACCURACY = r"^round \d+.*?(?<!balanced )accuracy (\d\.\d+)"


def deal(photos: pathlib.Path, directory: pathlib.Path) -> None:
    def files(folder: pathlib.Path) -> list[pathlib.Path]:
        return [file for file in sorted(folder.glob("*/*.jpg"), key=str) if file.parent.name != "metal"]

    drawn = files(photos / "train") or files(photos)
    random.Random(0).shuffle(drawn)
    shares = {name: drawn[number : TRAINING_PHOTOS : len(PARTNERS)] for number, name in enumerate(PARTNERS)}
    for name, share in {**shares, "test": drawn[TRAINING_PHOTOS:] + files(photos / "test")}.items():
        for file in share:
            folder = directory / f"{name}-photos" / file.parent.name
            folder.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, folder)


def milliseconds(*models: bytes) -> list[float]:
    """The median CPU time per photo on one thread, from turns that alternate between the models."""
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads, options.log_severity_level = 1, 3
    sessions = [onnxruntime.InferenceSession(model, options) for model in models]
    times: list[list[float]] = [[] for _ in models]
    for _ in range(100):
        for session, own in zip(sessions, times, strict=True):
            first = session.get_inputs()[0]
            photo = {first.name: np.random.default_rng(0).random((1, *first.shape[1:]), np.float32)}
            session.run(None, photo)
            start = time.process_time()
            session.run(None, photo)
            own.append(1000 * (time.process_time() - start))
    return [statistics.median(own) for own in times]


def train(photos: pathlib.Path, options: str) -> bytes:
    """Prints the accuracy and the costs of one run, and returns its exported model."""
    with Trial() as trial:
        deal(photos, trial.directory)
        own = [f"{name}-photos" for name in PARTNERS]
        _, partners, links = start_coalition(trial, OURS, own, "test-photos", FAST_LINK)

        def spent() -> np.ndarray:
            return np.array([((sum(link.up) + sum(link.down)) / 1e6, partner.cpu_seconds())
                             for link, partner in zip(links, partners, strict=True)])

        before = spent()
        run = trial.start(OURS, *f"run start --run trial --watch --data test-photos {options}".split())
        run.finish()
        for partner in partners:
            partner.wait_for(r"is now the \w+ model of trial|trial\b.*(is stored|model use)")
        megabytes, seconds = (spent() - before).max(0)
        trial.start(OURS, "audit", "verify", "trial").wait_for("is verified")
        trial.start(OURS, "model", "export", "trial", "--out", "model.onnx").finish()
        model = (trial.directory / "model.onnx").read_bytes()
    print(f"'{options}': accuracy {run.printed(ACCURACY)[-1][1][1]}, a file of {len(model) / 1e6:.1f} MB,"
          f" {megabytes:.1f} MB and {seconds:.0f} CPU seconds of a partner", flush=True)
    return model


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    trained = [train(pathlib.Path(sys.argv[1]), each) for each in sys.argv[2:]]
    for each, median in zip(sys.argv[2:], milliseconds(*trained), strict=True):
        print(f"'{each}': {median:.2f} ms per photo")
