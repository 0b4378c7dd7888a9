"""Coppice's networks in PyTorch, on one thread, for the benchmarks that compare the two.

Layers and initial values are those of core/engine/.../nn/Networks.java.
"""

import argparse
import os
import pathlib
import platform

# torch.set_num_threads does not reach a BLAS with threads of its own; the libraries read these when they are loaded.
for variable in ("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "BLIS_NUM_THREADS"):
    os.environ[variable] = "1"

import torch  # noqa: E402
from torch import nn  # noqa: E402

BATCH = 20


def linear(inputs, outputs, slope=None, mode="fan_in"):
    """A fully connected layer; where a slope is given, Kaiming-uniform weights for it."""
    layer = nn.Linear(inputs, outputs)
    if slope is not None:
        nn.init.kaiming_uniform_(layer.weight, a=slope, mode=mode)
    return layer


def conv2():
    return nn.Sequential(
        nn.Conv2d(1, 32, 5, padding=2),
        nn.ReLU(),
        nn.MaxPool2d(2),
        nn.Conv2d(32, 64, 5, padding=2),
        nn.ReLU(),
        nn.MaxPool2d(2),
        nn.Flatten(),
        linear(64 * 7 * 7, 2048, 0, "fan_out"),
        nn.ReLU(),
        linear(2048, 62, 0, "fan_out"),
    )


def lenet5():
    return nn.Sequential(
        nn.Conv2d(1, 6, 5, padding=2),
        nn.ReLU(),
        nn.MaxPool2d(2),
        nn.Conv2d(6, 16, 5),
        nn.ReLU(),
        nn.MaxPool2d(2),
        nn.Flatten(),
        linear(16 * 5 * 5, 120),
        nn.ReLU(),
        linear(120, 84),
        nn.ReLU(),
        linear(84, 10),
    )


def mlp():
    return nn.Sequential(
        nn.Flatten(),
        linear(28 * 28, 300),
        nn.ReLU(),
        linear(300, 100),
        nn.ReLU(),
        linear(100, 10),
    )


def vgg11():
    layers = []
    channels = 3
    for width in (64, "M", 128, "M", 256, 256, "M", 512, 512, "M", 512, 512, "M"):
        if width == "M":
            layers.append(nn.MaxPool2d(2))
        else:
            layers += [nn.Conv2d(channels, width, 3, padding=1), nn.ReLU()]
            channels = width
    return nn.Sequential(
        *layers,
        nn.Flatten(),
        linear(512, 512, 0),
        nn.ReLU(),
        linear(512, 512, 0),
        nn.ReLU(),
        linear(512, 10, 1.5, "fan_out"),
    )


def resnet18():
    import torchvision  # the other networks do without

    return torchvision.models.resnet18(num_classes=10)


# Name: how the network is built, the shape of an image, the number of classes, whether the loss is binary
# cross-entropy on one-hot targets (else softmax cross-entropy on labels), and the learning rate.
NETWORKS = {
    "conv2": (conv2, (1, 28, 28), 62, True, 0.05),
    "lenet5": (lenet5, (1, 28, 28), 10, False, 0.1),
    "mlp": (mlp, (1, 28, 28), 10, False, 0.1),
    "resnet18": (resnet18, (3, 96, 96), 10, False, 0.01),
    "vgg11": (vgg11, (3, 32, 32), 10, True, 0.1),
}


def cpu_name():
    try:
        with pathlib.Path("/proc/cpuinfo").open(encoding="utf-8") as lines:
            for line in lines:
                if line.startswith("model name"):
                    return line.split(":", 1)[1].strip()
    except OSError:
        pass
    return platform.processor() or platform.machine()


def positive(text):
    number = int(text)
    if number < 1:
        raise argparse.ArgumentTypeError(f"a number from 1 on is needed, not '{text}'")
    return number


def training_step(network):
    """Returns a function that takes a step of plain SGD on a batch of random images."""
    build, shape, classes, binary, rate = NETWORKS[network]
    torch.manual_seed(0)
    model = build()
    images = torch.rand(BATCH, *shape)
    labels = torch.randint(classes, (BATCH,))
    targets = nn.functional.one_hot(labels, classes).float() if binary else labels
    loss = nn.BCEWithLogitsLoss() if binary else nn.CrossEntropyLoss()
    optimizer = torch.optim.SGD(model.parameters(), lr=rate)

    def step():
        optimizer.zero_grad()
        loss(model(images), targets).backward()
        optimizer.step()

    torch.set_num_threads(1)
    return step
