"""Reads the files of MNIST with PyTorch, and draws batches from them."""

import gzip

from pytorch_step import torch

CLASSES = 10


def idx(directory, name):
    """An IDX file as a tensor of bytes."""
    for file in (directory / name, directory / (name + ".gz")):
        if file.exists():
            content = (gzip.open if file.suffix == ".gz" else open)(file, "rb").read()
            sizes = [int.from_bytes(content[4 + 4 * d : 8 + 4 * d], "big") for d in range(content[3])]
            return torch.frombuffer(bytearray(content), dtype=torch.uint8, offset=4 + 4 * len(sizes)).view(sizes)
    raise SystemExit(f"There is no {name} in {directory}, and no {name}.gz.")


class Agent:
    """Draws batches from its shuffled share, as Coppice does."""

    def __init__(self, share, seed):
        self.share = torch.as_tensor(share)
        self.random = torch.Generator().manual_seed(seed)
        self.order = torch.empty(0, dtype=torch.long)

    def batch(self, size):
        while len(self.order) < size:
            self.order = torch.cat([self.order, self.share[torch.randperm(len(self.share), generator=self.random)]])
        batch, self.order = self.order[:size], self.order[size:]
        return batch
