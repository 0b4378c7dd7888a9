#!/usr/bin/env python3
"""Two networks of your own, and how well PyTorch trains them with all data in one place.

    own_networks.py --data data/mnist --out own

writes MNIST as a table (own/table) and as time series (own/series), a perceptron and a one-dimensional convolutional
network (own/mlp.onnx, own/cnn.onnx), and the shares of ten agents who each lack three classes (own/shares.json). Then
it trains both networks centrally. Needs Python 3.10 and PyTorch 1.13 or newer. To train the same in Coppice:

    settings="--partition file:own/shares.json --rounds 150 --local-steps 30 --learning-rate 0.05"
    settings="$settings --pruning prunefl --max-density 0.2 --set evaluation.patience=0"
    ./coppice demo --model own/mlp.onnx --data own/table $settings --no-warm-start
    ./coppice demo --model own/cnn.onnx --data own/series $settings --no-warm-start
"""

import argparse
import json
import pathlib

from pytorch_mnist import idx
from pytorch_step import torch

AGENTS = 10
LACKING = 3
RATE = 0.05
BATCH = 20


def networks():
    nn = torch.nn
    yield "mlp", "table", 20, nn.Sequential(
        nn.Linear(784, 128), nn.ReLU(), nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 10)
    )
    yield "cnn", "series", 12, nn.Sequential(
        *(nn.Conv1d(28, 64, 5, padding=2), nn.ReLU(), nn.MaxPool1d(2)),
        *(nn.Conv1d(64, 128, 5, padding=2), nn.ReLU(), nn.MaxPool1d(2)),
        *(nn.Flatten(), nn.Linear(896, 64), nn.ReLU(), nn.Linear(64, 10)),
    )


def write(file, images, labels):
    """A table with a row of an image in each line, or a whole image."""
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("w") as out:
        out.write(",".join(f"c{i}" for i in range(images.shape[-1])) + ",label\n")
        for image, label in zip(images, labels.tolist(), strict=True):
            for row in image.reshape(-1, images.shape[-1]).tolist():
                out.write(",".join(map(str, row)) + f",digit {label}\n")


def shares(labels):
    """The images of each agent."""
    found = [[] for _ in range(AGENTS)]
    for digit in range(10):
        owners = [a for a in range(AGENTS) if (a - digit) % AGENTS >= LACKING]
        for number, image in enumerate((labels == digit).nonzero().flatten().tolist()):
            found[owners[number % len(owners)]].append(image)
    return found


def scaled(train, test, dimensions):
    """As Coppice scales features."""
    deviation, mean = torch.std_mean(train, dimensions, unbiased=False, keepdim=True)
    deviation[deviation == 0] = 1
    return (train - mean) / deviation, (test - mean) / deviation


def central(model, epochs, images, labels, test_images, test_labels):
    """Trains with all data, and returns the accuracy."""
    optimizer = torch.optim.SGD(model.parameters(), lr=RATE)
    for _ in range(epochs):
        for batch in torch.randperm(len(images)).split(BATCH):
            optimizer.zero_grad()
            torch.nn.functional.cross_entropy(model(images[batch]), labels[batch]).backward()
            optimizer.step()
    with torch.inference_mode():
        return (model(test_images).argmax(1) == test_labels).float().mean().item()


def main():
    parser = argparse.ArgumentParser(description="Writes two networks and their data, and trains them centrally.")
    parser.add_argument("--data", type=pathlib.Path, required=True, metavar="DIR", help="the four files of MNIST")
    parser.add_argument("--out", type=pathlib.Path, required=True, metavar="DIR", help="directory to write to")
    arguments = parser.parse_args()

    torch.manual_seed(0)
    images, test_images = (idx(arguments.data, f"{part}-images-idx3-ubyte") for part in ("train", "t10k"))
    labels, test_labels = (idx(arguments.data, f"{part}-labels-idx1-ubyte").long() for part in ("train", "t10k"))
    for name, kind, epochs, model in networks():
        table = kind == "table"
        train, test = (part.flatten(1) if table else part for part in (images, test_images))
        write(arguments.out / kind / "train.csv", train, labels)
        write(arguments.out / kind / "test.csv", test, test_labels)
        if not table:
            (arguments.out / kind / "data.yaml").write_text("window: 28\n")
        torch.onnx.export(
            model,
            (torch.zeros(1, 784) if table else torch.zeros(1, 28, 28),),
            str(arguments.out / f"{name}.onnx"),
            input_names=["features"],
            output_names=["classes"],
            dynamic_axes={"features": {0: "batch"}, "classes": {0: "batch"}},
        )
        train, test = scaled(train.float(), test.float(), 0 if table else (0, 1))
        if not table:  # channels are columns, time goes down
            train, test = train.transpose(1, 2).contiguous(), test.transpose(1, 2).contiguous()
        accuracy = central(model, epochs, train, labels, test, test_labels)
        print(f"{name}: accuracy {accuracy:.4f} after {epochs} epochs with all data", flush=True)
    (arguments.out / "shares.json").write_text(json.dumps(shares(labels)))


if __name__ == "__main__":
    main()
