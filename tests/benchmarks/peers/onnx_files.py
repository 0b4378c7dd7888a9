#!/usr/bin/env python3
"""Size, latency and accuracy of exported models in ONNX Runtime, on one thread and side by side.

    onnx_files.py --data data/mnist dense.onnx small.onnx

Latency is that of one image. The files take turns, so that other programs disturb all of them alike.
Needs Python 3.9 and onnxruntime.
"""

import argparse
import gzip
import pathlib
import time

import numpy as np
import onnxruntime

TURNS = 200
CALLS = 20  # per turn


def idx(file, header):
    return np.frombuffer(gzip.decompress(file.read_bytes()), np.uint8, offset=header)


def session(file):
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    return onnxruntime.InferenceSession(file, options, providers=["CPUExecutionProvider"])


def classify(model, images):
    return model.run(["logits"], {model.get_inputs()[0].name: images})[0].argmax(axis=1)


def milliseconds(models, image):
    """The least of many turns, because disturbances only add time."""
    least = [float("inf")] * len(models)
    for _ in range(TURNS):
        for i, model in enumerate(models):
            start = time.perf_counter()
            for _ in range(CALLS):
                classify(model, image)
            least[i] = min(least[i], (time.perf_counter() - start) / CALLS * 1000)
    return least


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, required=True, help="directory with the .gz files of MNIST")
    parser.add_argument("files", nargs="+", type=pathlib.Path, help="the first one is compared with the others")
    given = parser.parse_args()
    images = idx(given.data / "t10k-images-idx3-ubyte.gz", 16).reshape(-1, 1, 28, 28).astype(np.float32) / 255
    labels = idx(given.data / "t10k-labels-idx1-ubyte.gz", 8)
    models = [session(file) for file in given.files]
    times = milliseconds(models, images[:1])
    sizes = [file.stat().st_size for file in given.files]
    print(f"{'file':40} {'kB':>9} {'share':>6} {'ms':>7} {'share':>6} {'accuracy':>9}")
    for file, model, size, took in zip(given.files, models, sizes, times):
        accuracy = np.mean(classify(model, images) == labels)
        print(
            f"{str(file):40} {size / 1000:9.1f} {size / sizes[0]:6.3f} {took:7.3f} {took / times[0]:6.3f}"
            f" {accuracy:9.4f}")


if __name__ == "__main__":
    main()
