"""Trains on FEMNIST through a host and three partners, and counts their bytes. Needs pyarrow and Pillow.

    python tests/benchmarks/sparse_start.py FEMNIST "OPTIONS" ...

FEMNIST holds train.parquet and test.parquet, as in docs/research.md. Each further argument has the
options of one 'run start', such as "--model conv2 --max-traffic 5MB --rounds 8 --local-steps 100".
Bytes include TLS. They and the CPU time count from 'run start' until every partner has its model.
"""

import io
import pathlib
import sys

import numpy as np
import PIL.Image
import pyarrow.parquet

from harness import OURS, PARTNERS, Trial, start_coalition

FAST_LINK = 1e9
ACCURACY = r"^round \d+.*?(?<!balanced )accuracy (\d\.\d+)"
# The paper reports plain accuracy, so rare classes get no more weight.
COMMON = "--batch 20 --set training.class-weights=false --accept-unprotected"


def read(file):
    rows = pyarrow.parquet.read_table(file).to_pydict()
    images = 255 - np.stack([PIL.Image.open(io.BytesIO(image["bytes"])) for image in rows["image"]])
    return images[:, None], np.uint8(rows["character"]), np.unique(rows["writer_id"], return_inverse=True)[1]


def deal(data, directory, partners):
    """Divides the training images by writers. The operator gets the test images."""
    images, labels, writers = read(data / "train.parquet")
    for number, name in enumerate(partners):
        own = writers % len(partners) == number
        np.savez(directory / name, x=images[own], y=labels[own])
    images, labels, _ = read(data / "test.parquet")
    np.savez(directory / "operator", x=images, y=labels)


def measure(trial, coalition, name, options):
    host, partners, links = coalition

    def spent():
        megabytes = [(sum(link.up) / 1e6, sum(link.down) / 1e6) for link in links]
        return np.array([(*own, partner.cpu_seconds(), host.cpu_seconds())
                         for own, partner in zip(megabytes, partners, strict=True)])

    before = spent()
    run = trial.start(OURS, *f"run start --run {name} --watch --data operator.npz {COMMON} {options}".split())
    run.finish()
    for partner in partners:
        partner.wait_for(rf"is now the \w+ model of {name}|{name}\b.*(no better model|is stored|model use)")
    up, down, partner_cpu, host_cpu = (spent() - before).max(0)
    trial.start(OURS, "audit", "verify", name).wait_for("is verified")
    accuracy = run.printed(ACCURACY)[-1][1][1]
    print(f"{options}: accuracy {accuracy}, {up + down:.2f} MB ({up:.2f} up, {down:.2f} down),"
          f" {partner_cpu:.0f} CPU seconds of a partner, {host_cpu:.0f} of the host", flush=True)


def main(data, *runs):
    with Trial() as trial:
        deal(pathlib.Path(data), trial.directory, PARTNERS)
        coalition = start_coalition(trial, OURS, [f"{name}.npz" for name in PARTNERS], "operator.npz", FAST_LINK)
        for number, options in enumerate(runs):
            measure(trial, coalition, f"trial-{number}", options)


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 2 else sys.exit(__doc__)
