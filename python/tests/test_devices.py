"""Both trainers with what scripts use on a GPU. Most of it also exists on a CPU."""

import numpy as np
import pytest
import torch
from test_training import cross_entropy, network, samples, work
from torch import nn
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils.data import DataLoader, TensorDataset

import coppice
from coppice._privacy.allowed import Cohort
from coppice._privacy.indices import CheckedIndices
from coppice._torch.own_loop import LoopTrainer, seen_losses
from coppice._torch.sgd import SgdTrainer

needs_gpu = pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a GPU")


def loop(model, data, scaler=None):
    device = next(model.parameters()).device
    optimiser = torch.optim.SGD(model.parameters(), 0.5, momentum=0.5)
    scaler = scaler or torch.amp.GradScaler(enabled=False)
    for inputs, targets in DataLoader(data, 10):
        optimiser.zero_grad()
        scaler.scale(cross_entropy(model(inputs.to(device)), targets.to(device))).backward()
        scaler.step(optimiser)
        scaler.update()


def trainer_of(kind, device, model=None):
    if kind == "loss":
        return SgdTrainer(model or network(), samples(), cross_entropy, device, None)
    return LoopTrainer(model or network(), samples(), loop, device, None)


@pytest.mark.parametrize("kind", ["loss", "train"])
def test_a_pruned_round_is_that_of_the_cpu(kind, device):
    trainers = [trainer_of(kind, one) for one in ("cpu", device)]
    mask = ~np.isin(np.arange(len(trainers[0].network)), (0, 4, 9))
    asked = work(trainers[0].network, mask=mask, parameters=trainers[0].network.vector() * mask)
    expected, found = (trainer.train(asked) for trainer in trainers)
    assert not found.delta[~mask].any() and found.gradients[~mask].all()
    np.testing.assert_allclose(found.delta, expected.delta, atol=1e-3)


@pytest.mark.parametrize("kind", ["loss", "train"])
def test_autocast_around_coppice_does_not_stop_learning(kind, device):
    def trained(**options):
        torch.manual_seed(1)
        model, inputs = nn.Linear(4, 3), samples().tensors[0].to(device)
        with torch.autocast(device, torch.bfloat16, **options):
            trainer = trainer_of(kind, device, model)
            asked = work(trainer.network)
            model(inputs)
            trainer.finish(asked.parameters + trainer.train(asked).delta)
            return model(inputs)

    assert torch.equal(trained(), trained(cache_enabled=False))


def test_the_check_for_accidents_gets_unscaled_losses(device):
    def seen(scaler):
        trainer = LoopTrainer(network(), samples(), lambda model, data: loop(model, data, scaler), device, None)
        return trainer.train(work(trainer.network)).seen_loss

    assert seen(torch.amp.GradScaler(device, growth_interval=2)) == pytest.approx(seen(None), rel=1e-4)


def test_a_step_may_reuse_the_memory_of_its_loss(device):
    with seen_losses() as losses:
        (loss := torch.ones(1, device=device, requires_grad=True).sum()).backward()
    loss.data.zero_()
    assert losses[0] == 1


def test_buffers_keep_their_addresses_but_never_overwrite_a_sample(device):
    model, sample = network().to(device), torch.ones(2, device=device)
    model.register_buffer("last", sample[:])
    addresses = [buffer.data_ptr() for buffer in model[1].buffers()]
    trainer = trainer_of("train", device, model)
    for _ in range(2):
        trainer.train(work(trainer.network, parameters=trainer.network.vector() + 1))
        assert [buffer.data_ptr() for buffer in model[1].buffers()] == addresses
        model.last = sample[:]
    assert sample.tolist() == [1, 1]


def test_another_default_device_does_not_move_the_marks():
    with torch.device("meta"):
        assert not Cohort(range(60), range(60), None).marks.numpy().any()


@needs_gpu
@pytest.mark.parametrize("kind", ["loss", "train"])
def test_the_gpu_may_be_the_default_device(kind):
    trainer = trainer_of(kind, "cuda")
    with torch.device("cuda"):
        assert trainer_of(kind, "cuda", trainer.network.model).train(work(trainer.network)).delta.any()


def test_cut_channels_leave_the_training(device):
    torch.manual_seed(1)
    model = nn.Sequential(nn.Conv2d(3, 64, 3), nn.ReLU(), nn.Conv2d(64, 64, 3), nn.Flatten(), nn.Linear(1024, 3))
    data = TensorDataset(torch.randn(60, 3, 8, 8), torch.arange(60) % 3)
    trainer = SgdTrainer(model, data, cross_entropy, device, None)
    mask = np.ones(len(trainer.network), bool)
    parts = trainer.network.split(torch.from_numpy(mask))
    parts["0.weight"][40:] = parts["2.weight"][:, 40:] = False
    asked = work(
        trainer.network, mask=mask, parameters=trainer.network.vector() * mask, needs_gradients=False,
        learning_rate=0.01)
    assert trainer.train(asked).delta.any() and trainer.small[1].model[0].out_channels == 40


def noisy_sum(device, token=0, label=0):
    torch.manual_seed(1)
    model = nn.Sequential(nn.Embedding(5, 4), nn.Flatten(), nn.Linear(8, 3))
    tokens, labels = torch.randint(5, (60, 2)), torch.arange(60) % 3
    tokens[31, 0], labels[31] = token, label
    trainer = SgdTrainer(model, TensorDataset(tokens[:30], labels[:30]), cross_entropy, device, None)
    trainer.data = TensorDataset(tokens, labels)
    return trainer.train(work(trainer.network, sensitivity=1000.0)).delta


@pytest.mark.parametrize("bad", [{"token": 5}, {"label": 3}, {"label": -1}])
def test_with_noise_a_bad_index_costs_only_its_own_sample(bad, device):
    assert 0 < np.linalg.norm(noisy_sum(device, **bad) - noisy_sum(device)) <= 1000


@pytest.mark.parametrize("function", [
    lambda values, index: cross_entropy(values, target=index),
    lambda values, index: nn.Embedding.from_pretrained(values)(index),
    lambda values, index: values[:, index],
    lambda values, index: values.scatter_(1, index[:, None], 1.0),
    lambda _, index: nn.functional.one_hot(index, 3),
    lambda values, index: nn.functional.binary_cross_entropy(index / 2, values[0, :1]),
])
def test_a_bad_index_never_reaches_the_real_tensors(function, device):
    class Watched(TorchDispatchMode):
        def __torch_dispatch__(self, func, types, args=(), kwargs=None):
            if "embedding" in str(func) or "index" in str(func) or "scatter" in str(func) or "softmax" in str(func):
                read.extend(one.data_ptr() for one in args if isinstance(one, torch.Tensor))
            return func(*args, **kwargs or {})

    values, read = torch.full((3, 3), 0.5, device=device)[:1], []
    expected = function(values.clone(), torch.tensor([0], device=device))
    with CheckedIndices():
        assert torch.equal(function(values.clone(), torch.tensor([0], device=device)), expected)
        with Watched(), pytest.raises((IndexError, RuntimeError)):
            function(values, torch.tensor([3], device=device))
    assert values.data_ptr() not in read


def test_with_noise_a_broken_device_sends_no_partial_sum():
    class Breaking(TorchDispatchMode):
        """Fails for good after its first error, as CUDA does."""

        is_broken = False

        def __torch_dispatch__(self, func, types, args=(), kwargs=None):
            if self.is_broken:
                raise RuntimeError("device-side assert triggered")
            self.is_broken = True
            result = func(*args, **kwargs or {})
            self.is_broken = False
            return result

    with pytest.raises(coppice.Refused, match="no update was sent"), Breaking():
        noisy_sum("cpu", label=3)


@needs_gpu
def test_a_kept_cuda_graph_trains_in_every_round():
    model, graphs = network().cuda(), []
    optimiser = torch.optim.SGD(model.parameters(), 0.1)
    inputs, targets = (part[:10].cuda() for part in samples().tensors)

    def step():
        cross_entropy(model(inputs), targets).backward()
        optimiser.step()

    def replaying(model, data):
        if not graphs:
            with torch.cuda.stream(side := torch.cuda.Stream()):
                step()
            side.synchronize()
            optimiser.zero_grad()
            graphs.append(torch.cuda.CUDAGraph())
            with torch.cuda.graph(graphs[0]):
                step()
        for batch in DataLoader(data, 10):
            inputs.copy_(batch[0])
            targets.copy_(batch[1])
            graphs[0].replay()

    trainer = LoopTrainer(model, samples(), replaying, None, None)
    for _ in range(3):
        trained = trainer.train(work(trainer.network, needs_gradients=False))
        assert trained.delta[trainer.network.slices["1.running_mean"]].any()
