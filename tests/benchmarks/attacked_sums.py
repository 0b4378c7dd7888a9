"""Attacks the sums of three simulated partners, to compare ways of training. Needs PyTorch.

    python tests/benchmarks/attacked_sums.py NETWORK SAMPLES ROUNDSxSTEPS ...      such as: lenet 50 150x5 8x100

NETWORK is lenet, batch-norm, the built-in slim or tiny, or whole, whose first convolution covers the
whole image. Each partner
has SAMPLES digits, or images from the CIFAR-10 batch that the variable CIFAR names. The attacker
reads every sum without rounding. The options choose the training; --help lists them.

* exposed: the share of samples that a neuron's update shows by itself, in the first layer that sees
  a whole sample. With 'whole' these are the images, and otherwise their hidden features. Strangers
  show how often that is chance.
* AUC: how well the sums, or the final model alone, tell members from strangers. Guessing gives 0.5.
  With batch normalisation, a further test reads only the running statistics.
"""

import argparse
import copy
import gzip
import os
import pathlib

import numpy as np
import torch
from torch import nn
from torch.nn import functional

from harness import DIGITS

PARTNERS, BATCH, RATE = 3, 20, 0.1
MOST_TARGETS = 300
SAME = 0.97  # two images with this correlation look the same to people


def unzipped(file):
    return torch.tensor(np.frombuffer(gzip.decompress(pathlib.Path(file).read_bytes()), np.uint8))


def read():
    if "CIFAR" in os.environ:
        rows = unzipped(os.environ["CIFAR"]).view(-1, 3073)
        images, labels = rows[:, 1:].view(-1, 3, 32, 32).float(), rows[:, 0]
    else:
        images = unzipped(DIGITS / "train-images-idx3-ubyte.gz")[16:].view(-1, 1, 28, 28).float()
        labels = unzipped(DIGITS / "train-labels-idx1-ubyte.gz")[8:]
    order = torch.randperm(len(labels))
    return ((images - images.mean()) / images.std())[order], labels.long()[order]


def build(network, side):
    """Returns the feature extractor, and the layers that see a whole sample."""
    if network == "whole":
        return nn.Identity(), nn.Sequential(nn.LazyConv2d(120, side), nn.ReLU(), nn.Flatten(), nn.LazyLinear(10))
    if network == "lenet":
        blocks = [nn.Sequential(nn.LazyConv2d(width, 5, 2), nn.ReLU()) for width in (8, 16)]
        return nn.Sequential(*blocks, nn.Flatten()), nn.Sequential(nn.LazyLinear(120), nn.ReLU(), nn.LazyLinear(10))
    if network in ("slim", "tiny"):
        return nn.Sequential(*built_in(network, side == 28), nn.Flatten()), nn.Sequential(nn.LazyLinear(10))
    blocks = [nn.Sequential(nn.LazyConv2d(width, 3, 2), nn.BatchNorm2d(width), nn.ReLU()) for width in (16, 32, 64)]
    return nn.Sequential(*blocks, nn.AdaptiveAvgPool2d(1), nn.Flatten()), nn.Sequential(nn.LazyLinear(10))


def built_in(network, is_grey):
    if network == "slim":
        shapes = [(14, 5, 1, 0) if is_grey else (14, 3, 1, 1), (20, 3, 1, 1), (28, 3, 1, 1)]
    else:
        shapes = [(8, 5, 2, 0), (12, 3, 1, 1), (15, 3, 1, 1)] if is_grey else [(12, 3, 2, 1), (20, 3, 1, 1)]
    for shape in shapes:
        yield nn.LazyConv2d(*shape, bias=network == "tiny")
        yield nn.BatchNorm2d(shape[0]) if network == "slim" else nn.Identity()
        yield nn.ReLU()
        yield nn.Identity() if shape == (8, 5, 2, 0) else nn.MaxPool2d(2)


def traces(model, targets, population):
    """How far the running statistics have moved from the population's towards those of each target."""
    norms = [layer for layer in model.modules() if isinstance(layer, nn.BatchNorm2d)]
    if not norms:
        return 0
    seen = []
    hooks = [norm.register_forward_pre_hook(lambda _, x: seen.extend([x[0].mean((2, 3)), x[0].square().mean((2, 3))]))
             for norm in norms]
    with torch.no_grad():
        model(torch.cat([targets, population]))
    for hook in hooks:
        hook.remove()
    own, others = torch.cat(seen, 1).double().split([len(targets), len(population)])
    public = torch.cat([part for it in norms for part in (it.running_mean, it.running_var + it.running_mean**2)])
    # Whitens both. The ridge keeps the weights' drift within a round from hiding the signal.
    covariance = others.T.cov()
    shift = torch.linalg.solve(covariance + 0.1 * covariance.diag().diag(), public - others.mean(0))
    scores = ((own - others.mean(0)) @ shift).float()
    return scores / scores.std()


def train_round(model, images, labels, options, steps, rate, masks):
    """Returns the mean of the partners' updates, and leaves the model unchanged."""
    start = {name: value.clone() for name, value in model.state_dict().items()}
    mean = dict.fromkeys(start, 0)
    optimiser = torch.optim.SGD(model.parameters(), rate)
    for partner in range(PARTNERS):
        model.train().load_state_dict(start)
        for batch in partner * options.samples + torch.randint(options.samples, (steps, BATCH)):
            optimiser.zero_grad()
            functional.cross_entropy(model(images[batch]), labels[batch]).backward()
            for name, mask in masks.items():
                model.get_parameter(name).grad *= mask
            if options.clip:
                nn.utils.clip_grad_norm_(model.parameters(), options.clip)
            optimiser.step()
        mean = {name: mean[name] + (value - start[name]) / PARTNERS for name, value in model.state_dict().items()}
    model.eval().load_state_dict(start)
    return mean


def server_step(model, mean, moments, options, fading):
    """Applies a mean update as in docs/log-format.md. Running statistics always take the plain mean."""
    steps = dict(mean)
    for name, _ in model.named_parameters():
        first, second = moments.get(name, (0, 0))
        if options.server == "momentum":
            first = options.momentum * first + mean[name]
            steps[name] = mean[name] + options.momentum * fading * first
        elif options.server == "adam":
            first, second = 0.9 * first + 0.1 * mean[name], 0.99 * second + 0.01 * mean[name] ** 2
            steps[name] = 0.03 * first / (second.sqrt() + 0.001)
        moments[name] = first, second
    model.load_state_dict({name: value + steps[name] for name, value in model.state_dict().items()})


def largest(scores, count):
    """Marks about so many of the highest positive scores, over all layers."""
    least = torch.cat([score.flatten() for score in scores.values()]).topk(max(1, int(count))).values[-1]
    return {name: (score >= least) & (score > 0) for name, score in scores.items()}


class Probes:
    """Imitates the policy 'probe' of docs/policies.md."""

    def __init__(self, model, density, rounds):
        self.weights = {name: value.data for name, value in model.named_parameters() if value.dim() > 1}
        self.decisions = int(0.75 * rounds)
        self.final = density * sum(map(torch.numel, self.weights.values()))
        scores = {}
        for name, weight in self.weights.items():
            squares, order = weight.flatten().square().sort(descending=True)
            scores[name] = (squares / squares.cumsum(0))[order.argsort()].view_as(weight)
        self.settled = self.masks = largest(scores, self.final / 3)
        for name, weight in self.weights.items():
            rows = weight.flatten(1)
            norms = rows.norm(dim=1, keepdim=True)
            weight *= self.settled[name]
            if not list(model.buffers()):
                rows.copy_(functional.normalize(rows) * norms)
        self.add_probes(0.5)

    def add_probes(self, share):
        self.masks = {
            name: kept | (~self.masks[name] & (torch.rand(kept.shape) < share * kept.sum() / (~self.masks[name]).sum()))
            for name, kept in self.settled.items()}

    def decide(self, number, mean, moments):
        done = (number + 1) / self.decisions
        if done > 1:
            return
        scores = {}
        for name, weight in self.weights.items():
            is_large = weight.abs() >= weight[self.settled[name]].abs().quantile(0.3 * 0.5**done)
            scores[name] = mean[name].square().masked_fill(self.settled[name] & is_large, torch.inf)
        self.settled = largest(scores, self.final * 3 ** (done - 1))
        for name, weight in self.weights.items():
            weight *= self.settled[name]
            moments[name] = [moment * self.settled[name] for moment in moments[name]]
        self.add_probes(0.5 if done < 1 else 0)


def directions(rows):
    return functional.normalize(rows - rows.mean(1, keepdim=True))


def whitened(rows):
    """Multiplies by the inverse covariance, which stresses what is unusual about each row."""
    gram = rows.double() @ rows.double().T
    return torch.linalg.solve(gram + gram.diag().mean() * torch.eye(len(rows)), rows.double()).float()


def auc(scores):
    members, strangers = scores.chunk(2)
    return ((members[:, None] - strangers).sign().mean() + 1) / 2


def attack(options, seed, rounds, steps):
    torch.manual_seed(seed)
    images, labels = read()
    body, head = model = nn.Sequential(*build(options.network, images.shape[-1])).eval()
    members = torch.randperm(PARTNERS * options.samples)[:MOST_TARGETS]
    targets = torch.cat([members, -1 - torch.arange(len(members))])
    exposed, alignment = torch.zeros(len(targets), dtype=bool), torch.zeros(len(targets))
    moments, traced = {}, torch.zeros(len(targets))
    model(images[:1])  # creates the lazy layers
    if options.network in ("slim", "tiny"):
        for weight in (value for value in model.parameters() if value.dim() > 1):
            nn.init.kaiming_uniform_(weight, nonlinearity="linear")
    probes = Probes(model, options.density, rounds) if options.density else None
    for number in range(rounds):
        features = body(images[targets]).detach()
        outputs = head[0](features)
        (errors,) = torch.autograd.grad(functional.cross_entropy(head[1:](outputs), labels[targets]), outputs)
        mean = train_round(model, images, labels, options, steps, RATE * options.decay**number,
                           probes.masks if probes else {})
        averaged = copy.deepcopy(model)
        averaged.load_state_dict({name: value + mean[name] for name, value in model.state_dict().items()})
        traced += traces(averaged, images[targets], images[-2000:-MOST_TARGETS])
        server_step(model, mean, moments, options, min(1, 2 * (rounds - 1 - number) / rounds))
        if probes:
            probes.decide(number, mean, moments)
        change = mean["1.0.weight"].flatten(1)
        exposed |= (directions(features.flatten(1)) @ directions(change).T).abs().amax(1) > SAME
        # A member's gradient is a part of the sum, so the two point the same way.
        shares = -(functional.normalize(errors.flatten(1), eps=1e-30) @ change * whitened(features.flatten(1))).sum(1)
        alignment += shares / shares.std()
    losses = functional.cross_entropy(model(images[targets]).double(), labels[targets], reduction="none")
    accuracy = (model(images[-2000:]).argmax(1) == labels[-2000:]).float().mean()
    own, chance = exposed.float().view(2, -1).mean(1)
    return [figure.item() for figure in (accuracy, own, chance, auc(alignment), auc(-losses), auc(traced))]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("network", choices=["lenet", "batch-norm", "slim", "tiny", "whole"])
    parser.add_argument("samples", type=int)
    parser.add_argument("schedules", nargs="+", metavar="ROUNDSxSTEPS")
    parser.add_argument("--clip", type=float, default=0, help="clip each gradient to this norm")
    parser.add_argument("--decay", type=float, default=1, help="multiplies the learning rate after each round")
    parser.add_argument("--server", choices=["plain", "momentum", "adam"], default="plain")
    parser.add_argument("--momentum", type=float, default=0.8, help="of --server momentum")
    parser.add_argument("--density", type=float, help="start sparse, and grow to this density with probes")
    parser.add_argument("--seeds", type=int, default=1, help="print the means of so many trials")
    options = parser.parse_args()
    torch.set_flush_denormal(True)
    for schedule in options.schedules:
        trials = [attack(options, seed, *map(int, schedule.split("x"))) for seed in range(options.seeds)]
        accuracy, own, chance, of_sums, of_model, of_statistics = np.mean(trials, 0)
        print(f"{options.network}, {options.samples} samples, {schedule}: accuracy {accuracy:.3f},"
              f" exposed {own:.1%} (strangers {chance:.1%}),"
              f" AUC {of_sums:.3f} (final model {of_model:.3f}, running statistics {of_statistics:.3f})", flush=True)


if __name__ == "__main__":
    main()
