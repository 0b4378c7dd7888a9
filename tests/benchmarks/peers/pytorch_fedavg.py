#!/usr/bin/env python3
"""Federated averaging (FedAvg) as a plain PyTorch loop: the peer in the race to a target accuracy.

One process without network, log or framework: no Python framework can be sooner with the same model. Network, data,
shares, batches and evaluation are those of `coppice demo`. The time counts from the start of the program.

    pytorch_fedavg.py --data DIR                                          until accuracy 0.95
    pytorch_fedavg.py --data DIR --server-optimiser adam                  with Coppice's optimiser for the server
    pytorch_fedavg.py --data DIR --server-optimiser adam --local-steps 40 --test-rounds 1   with longer rounds, too
    pytorch_fedavg.py --data DIR --network lenet5 --partition FILE.json --report out.json

DIR has the four files of MNIST, plain or .gz. Without --partition agents share the images evenly. Each thread trains one
agent at a time; on two cores that was faster than both cores for each agent. Needs Python 3.9 and PyTorch 1.13 or newer.
"""

import time

START = time.perf_counter()

import argparse
import functools
import gzip
import json
import pathlib
import resource
from concurrent.futures import ThreadPoolExecutor

from pytorch_step import NETWORKS, cpu_name, positive, torch  # noqa: E402  also makes one thread the default

CLASSES = 10


def idx(directory, name):
    """An IDX file as a tensor of bytes."""
    for file in (directory / name, directory / (name + ".gz")):
        if file.exists():
            content = (gzip.open if file.suffix == ".gz" else open)(file, "rb").read()
            sizes = [int.from_bytes(content[4 + 4 * d : 8 + 4 * d], "big") for d in range(content[3])]
            return torch.frombuffer(bytearray(content), dtype=torch.uint8, offset=4 + 4 * len(sizes)).view(sizes)
    raise SystemExit(f"--data: there is no {name} in {directory}, and no {name}.gz.")


def samples(directory, split, binary):
    images = idx(directory, f"{split}-images-idx3-ubyte").unsqueeze(1).float() / 255
    labels = idx(directory, f"{split}-labels-idx1-ubyte").long()
    targets = torch.nn.functional.one_hot(labels, CLASSES).float() if binary else labels
    return images, targets, labels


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


class Worker:
    """A thread's own copy of the network."""

    def __init__(self, build, binary, rate):
        self.model = build()
        self.parameters = list(self.model.parameters())
        self.loss = torch.nn.BCEWithLogitsLoss() if binary else torch.nn.CrossEntropyLoss()
        self.optimizer = torch.optim.SGD(self.parameters, lr=rate)
        self.sum = [torch.zeros_like(p) for p in self.parameters]

    def train(self, agents, start, images, targets, steps, batch):
        """Adds up what the agents' training makes of the model."""
        torch._foreach_zero_(self.sum)
        for agent in agents:
            with torch.no_grad():
                for parameter, value in zip(self.parameters, start):
                    parameter.copy_(value)
            for _ in range(steps):
                chosen = agent.batch(batch)
                self.optimizer.zero_grad()
                self.loss(self.model(images[chosen]), targets[chosen]).backward()
                self.optimizer.step()
            with torch.no_grad():
                torch._foreach_add_(self.sum, self.parameters)
        return self.sum


class Server:
    """Adds the mean of the agents' changes to the model, as Coppice's server does."""

    def __init__(self, parameters, adam):
        self.adam = adam
        self.first = [torch.zeros_like(p) for p in parameters]
        self.second = [torch.zeros_like(p) for p in parameters]

    def step(self, parameters, means):
        if not self.adam:
            torch._foreach_copy_(parameters, means)
            return
        changes = torch._foreach_sub(means, parameters)
        torch._foreach_lerp_(self.first, changes, 0.1)
        torch._foreach_lerp_(self.second, torch._foreach_mul(changes, changes), 0.01)
        roots = torch._foreach_add(torch._foreach_sqrt(self.second), 0.001)
        torch._foreach_add_(parameters, torch._foreach_div(self.first, roots), alpha=0.03)


def main():
    parser = argparse.ArgumentParser(description="Trains with FedAvg in one process until a target accuracy.")
    parser.add_argument("--data", type=pathlib.Path, required=True, metavar="DIR", help="the four files of MNIST")
    parser.add_argument("--partition", metavar="FILE", help="JSON with the images of each agent (default: evenly)")
    parser.add_argument("--network", choices=["conv2", "lenet5", "mlp"], default="conv2", help="(default: conv2)")
    parser.add_argument("--target", type=float, default=0.95, help="accuracy that ends the run (default: 0.95)")
    parser.add_argument("--rounds", type=positive, default=1000, help="at most (default: 1000)")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--agents", type=positive, default=10, help="without --partition (default: 10)")
    parser.add_argument("--server-optimiser", choices=["plain", "adam"], default="plain", help="(default: plain)")
    parser.add_argument("--local-steps", type=positive, default=5, help="of an agent in a round (default: 5)")
    parser.add_argument("--threads", type=positive, default=2, help="agents trained at a time (default: 2)")
    parser.add_argument("--test-rounds", type=positive, default=5, help="test after every N-th round (default: 5)")
    parser.add_argument("--test-every", type=positive, default=1, help="take every N-th test image (default: 1)")
    parser.add_argument("--report", metavar="FILE", help="write the figures as JSON, too")
    arguments = parser.parse_args()

    build, _, _, binary, rate = NETWORKS[arguments.network]
    if arguments.network == "conv2":
        build = functools.partial(build, classes=CLASSES)
    torch.manual_seed(arguments.seed)
    torch.set_num_threads(1)
    images, targets, _ = samples(arguments.data, "train", binary)
    test_images, _, test_labels = (part[:: arguments.test_every] for part in samples(arguments.data, "t10k", False))
    if arguments.partition:
        shares = json.loads(pathlib.Path(arguments.partition).read_text())
        shares = shares["clients"] if isinstance(shares, dict) else shares
    else:
        shares = torch.randperm(len(images)).tensor_split(arguments.agents)
    agents = [Agent(share, arguments.seed * 1000 + a) for a, share in enumerate(shares)]
    workers = [Worker(build, binary, rate) for _ in range(arguments.threads)]
    model = build()
    parameters = [p.detach() for p in model.parameters()]
    server = Server(parameters, arguments.server_optimiser == "adam")
    steps = arguments.local_steps
    curve = []
    with ThreadPoolExecutor(arguments.threads) as pool:

        def correct(part):
            with torch.inference_mode():
                return (model(test_images[part]).argmax(1) == test_labels[part]).sum().item()

        for number in range(arguments.rounds):
            parts = pool.map(
                lambda w: workers[w].train(agents[w :: len(workers)], parameters, images, targets, steps, 20),
                range(len(workers)),
            )
            means = [sum(sums) / len(agents) for sums in zip(*parts)]
            server.step(parameters, means)
            if number % arguments.test_rounds == 0:
                accuracy = sum(pool.map(correct, torch.arange(len(test_labels)).split(100))) / len(test_labels)
                curve.append({"round": number, "seconds": time.perf_counter() - START, "accuracy": accuracy})
                print("round {round:4}  {seconds:6.1f} s  accuracy {accuracy:.4f}".format(**curve[-1]), flush=True)
                if accuracy >= arguments.target:
                    break
    about = {
        "peer": "PyTorch " + torch.__version__,
        "cpu": cpu_name(),
        "peakMiB": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024,
    }
    print("{peer} on {cpu}, peak memory {peakMiB} MiB".format(**about))
    if arguments.report:
        pathlib.Path(arguments.report).write_text(json.dumps({**about, "curve": curve}, indent=2) + "\n")


if __name__ == "__main__":
    main()
