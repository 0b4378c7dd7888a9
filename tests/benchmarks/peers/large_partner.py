"""The script of large_model.py. It trains on a few tiny, random images, so that Coppice's own costs dominate.

    large_partner.py NETWORK FILE.npz           saves the network
    large_partner.py NETWORK INVITATION PROXY   takes part
"""

import sys

import coppice
import torch
from torch import nn

LAYERS = 8
SAMPLES = 60


def build(network):
    """Returns the model, and the side of its images."""
    if network[0].isalpha():
        import torchvision

        return torchvision.models.get_model(network, num_classes=2), 16
    width = round((float(network) / LAYERS) ** 0.5)
    blocks = [nn.Sequential(nn.Conv2d(n, width, 1), nn.BatchNorm2d(width), nn.ReLU()) for n in [3] + LAYERS * [width]]
    return nn.Sequential(*blocks, nn.Flatten(), nn.Linear(width, 2)), 1


def main(network, file, proxy=None):
    model, side = build(network)
    if proxy is None:
        coppice.save(model, file)
        print(f"{sum(weights.numel() for weights in model.parameters()):,} parameters")
    else:
        data = torch.utils.data.TensorDataset(torch.randn(SAMPLES, 3, side, side), torch.arange(SAMPLES) % 2)
        coppice.join(file, model=model, data=data, loss=nn.functional.cross_entropy, open_runs=True,
                     noise="optional", trust_operator=True, proxy=f"http://{proxy}")
        print("Returned.")


if __name__ == "__main__":
    main(*sys.argv[1:])
