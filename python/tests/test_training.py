"""Networks as vectors, and their training."""

from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest
import torch
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.utils.data import DataLoader, TensorDataset

import coppice
from coppice._torch.network import Network
from coppice._torch.sgd import Loss, SgdTrainer, Step
from coppice._trainer import Judged, Work

cross_entropy = torch.nn.functional.cross_entropy


def network() -> torch.nn.Module:
    torch.manual_seed(1)
    return torch.nn.Sequential(torch.nn.Linear(4, 8), torch.nn.BatchNorm1d(8), torch.nn.ReLU(), torch.nn.Linear(8, 3))


def samples(count: int = 60) -> TensorDataset:
    chance = torch.Generator().manual_seed(2)
    inputs = torch.randn(count, 4, generator=chance)
    return TensorDataset(inputs, inputs[:, :3].argmax(dim=1))


def work(model: Network, **changes: object) -> Work:
    values = {
        "round": 0, "batches": (np.arange(100) % 60).reshape(5, 20).tolist(), "learning_rate": 0.5,
        "parameters": model.vector(), "mask": np.ones(len(model), bool), "needs_gradients": True}
    return Work(**{**values, **changes})  # type: ignore[arg-type]


def test_training_changes_only_active_weights(device: str) -> None:
    trainer = SgdTrainer(network(), samples(), cross_entropy, device, samples(30))
    mask = np.arange(len(trainer.network)) % 2 == 0
    start = np.where(mask, trainer.network.vector(), np.float32(0))
    before = trainer.test(start)
    trained = trainer.train(work(trainer.network, mask=mask, parameters=start))
    weights = trainer.network.slices["0.weight"]
    assert not trained.delta[weights][~mask[weights]].any()
    assert trained.gradients[weights][~mask[weights]].any()
    after = trainer.test(start + trained.delta)
    assert before and after and after.loss < before.loss and after.judged.accuracy > before.judged.accuracy


def test_scripts_may_have_switched_gradients_off() -> None:
    with torch.no_grad():
        trainer = SgdTrainer(network(), samples(), cross_entropy, None, None)
        assert trainer.train(work(trainer.network)).delta.any()


def test_step_may_take_any_batch(device: str) -> None:
    data = [{"values": values, "wanted": wanted} for values, wanted in samples()]

    def step(model: torch.nn.Module, batch: dict[str, torch.Tensor]) -> torch.Tensor:
        return cross_entropy(model(batch["values"]), batch["wanted"])

    pairs = SgdTrainer(network(), samples(), cross_entropy, device, samples())
    other = SgdTrainer(network(), data, None, device, data, step)  # type: ignore[arg-type]
    found = [trainer.train(work(trainer.network)) for trainer in (pairs, other)]
    assert np.array_equal(found[0].delta, found[1].delta)
    tested = [trainer.test(trainer.network.vector()) for trainer in (pairs, other)]
    assert tested[0] and tested[1] and tested[0].loss == tested[1].loss
    assert "accuracy" in str(tested[0]) and "accuracy" not in str(tested[1])  # only the step knows what is right


def judge(outputs: torch.Tensor, targets: torch.Tensor, loss: Loss) -> Judged:
    """Tests a network that answers with its inputs."""
    found = SgdTrainer(Echo(), TensorDataset(outputs, targets), loss, "cpu", TensorDataset(outputs, targets)).test(
        np.zeros(1, np.float32))
    assert found
    return found.judged


class Echo(torch.nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.shift = torch.nn.Parameter(torch.zeros(1))

    def forward(self, inputs: torch.Tensor) -> torch.Tensor:
        return inputs + self.shift


def test_answers_are_judged_as_by_coppice_itself() -> None:
    labels = torch.tensor([0, 0, 0, 1])
    logits = torch.tensor([-3.0, 0.2, -0.1, 0.3])  # as probabilities, they would all be class 0
    counts = {"samples": [3, 1], "predicted": [2, 2], "correct": [2, 1], "auc": 1}
    two = judge(torch.stack([-logits, logits], 1), labels, cross_entropy)
    assert two == (0.75, counts)
    binary = torch.nn.functional.binary_cross_entropy_with_logits
    assert judge(logits[:, None], labels[:, None].float(), binary) == two
    assert judge(logits.sigmoid(), labels.float(), torch.nn.functional.binary_cross_entropy) == two
    assert judge(logits.sigmoid(), labels.float(), torch.nn.functional.mse_loss) == two

    three = judge(torch.eye(3)[[0, 1, 2, 2]], labels, cross_entropy).answers
    assert three == {"samples": [3, 1, 0], "predicted": [1, 1, 2], "correct": [1, 0, 0], "auc": None}
    _, numbers = judge(torch.tensor([[1.0], [3.0]]), torch.tensor([[2.0], [6.0]]), torch.nn.functional.mse_loss)
    assert numbers == {"error": 2, "distance": 2, "squaredError": 5, "offset": 0, "squaredOffset": 4}
    pixels = judge(torch.zeros(4, 2, 3, 3), torch.zeros(4, 3, 3).long(), cross_entropy)
    assert np.isnan(pixels.accuracy) and pixels.answers is None


def test_mistakes_show_before_the_first_round() -> None:
    def start(data: object, loss: Loss | None = cross_entropy, model: torch.nn.Module | None = None,
              step: Step | None = None) -> None:
        SgdTrainer(model or network(), data, loss, "cpu", None, step)  # type: ignore[arg-type]

    with pytest.raises(ValueError, match=r"inputs of \[2, 5\] and targets of \[2\]: mat1 and mat2 shapes"):
        start(TensorDataset(torch.zeros(9, 5), torch.zeros(9)))
    with pytest.raises(coppice.Refused, match="do not fit into one batch: stack expects each tensor to be equal size"):
        start(samples().tensors)
    for mistake, wrong in {
        r"one number, the mean over a batch, but it has shape \[2\]": lambda: start(
            samples(), torch.nn.CrossEntropyLoss(reduction="none")),
        "one number, the mean over a batch, but it is a float": lambda: start(
            samples(), None, step=lambda model, batch: model(batch[0]).sum().item()),
        r"leave out backward\(\) and the optimiser": lambda: start(
            samples(), None, step=lambda model, batch: model(batch[0]).sum().backward()),
        "has no gradient": lambda: start(samples(), lambda outputs, targets: cross_entropy(outputs.detach(), targets)),
        "with a length and samples by index": lambda: start(iter(samples())),
        "The data set is empty": lambda: start([]),
        "no parameters to train": lambda: start(samples(), model=network().requires_grad_(False)),
        "must give pairs of input and target": lambda: start([{"x": 1}]),
        "Give the data set instead of its DataLoader": lambda: start(DataLoader(samples())),
        "0.weight is torch.float16, in which small changes get lost": lambda: start(samples(), model=network().half()),
        "weight has complex numbers": lambda: start(
            samples(), model=torch.nn.ParameterDict({"weight": torch.zeros(2, dtype=torch.cfloat)})),
    }.items():
        with pytest.raises(coppice.Refused, match=mistake):
            wrong()


@pytest.mark.filterwarnings("ignore:.torch.jit.script_method")
def test_buffers_are_neither_pruned_nor_lost(tmp_path: Path) -> None:
    model = torch.nn.Linear(2, 2, bias=False)
    model.register_buffer("positions", torch.arange(4.0).view(2, 2))
    model.register_buffer("causal", torch.full((2, 2), -torch.inf))  # no run could have it
    coppice.save(torch.compile(model), tmp_path / "net.npz")  # type: ignore[arg-type]
    saved = np.load(tmp_path / "net.npz")
    assert {name: saved[name].shape for name in saved} == {
        "weight": (2, 2), "positions": (4,), "frozen:causal": (32,)}  # rows can be pruned
    network = Network(model)
    definition = [
        {"layer": "weight", "role": "WEIGHT", "shape": [2, 2]}, {"layer": "positions", "role": "WEIGHT", "shape": [4]}]
    assert network.arrange(definition) is None
    network.load(np.arange(8, dtype=np.float32))
    assert model.get_buffer("positions").tolist() == [[4, 5], [6, 7]]


def test_frozen_and_shared_parameters_travel_once_or_never() -> None:
    model = torch.nn.Sequential(torch.nn.Linear(3, 3), torch.nn.Linear(3, 3), torch.nn.Linear(3, 3))
    model[1].weight = model[0].weight
    for parameter in model[2].parameters():
        parameter.requires_grad = False
    assert list(Network(model).tensors) == ["0.weight", "0.bias", "1.bias"]
    with pytest.raises(coppice.Refused, match="no parameters to train"):
        Network(model[2])


def test_tensors_are_found_by_name() -> None:
    """A definition has them in the order in which the network computes them."""
    model = torch.nn.ModuleDict({"out": torch.nn.Linear(2, 1), "gru": torch.nn.GRU(2, 2, bias=False)})
    network = Network(model)
    definition = [
        {"layer": "gru.weight_ih_l0", "role": "WEIGHT", "shape": [6, 2]},
        {"layer": "gru.weight_hh_l0", "role": "WEIGHT", "shape": [6, 2]},
        {"layer": "out", "role": "WEIGHT", "shape": [1, 2]},
        {"layer": "out", "role": "BIAS", "shape": [1]}]
    assert network.arrange(definition) is None
    assert list(network.tensors) == ["gru.weight_ih_l0", "gru.weight_hh_l0", "out.weight", "out.bias"]
    network.load(np.arange(27, dtype=np.float32))
    assert model["out"].weight.tolist() == [[24, 25]] and model["out"].bias.tolist() == [26]
    assert network.arrange(definition[:3]).startswith("out.bias is missing in its network, but [1] in yours; libraries")


def test_rare_classes_count_more() -> None:
    weights = [0.5, 1.0, 3.0]

    def weighted(outputs: torch.Tensor, labels: torch.Tensor) -> torch.Tensor:
        return (cross_entropy(outputs, labels, reduction="none") * torch.tensor(weights)[labels]).mean()

    by_run = SgdTrainer(network(), samples(), cross_entropy, "cpu", None)
    by_hand = SgdTrainer(network(), samples(), weighted, "cpu", None)
    plain = by_run.train(work(by_run.network))
    found = by_run.train(work(by_run.network, class_weights=weights, parameters=by_hand.network.vector()))
    expected = by_hand.train(work(by_hand.network))
    assert np.allclose(found.delta, expected.delta, atol=1e-6) and not np.allclose(found.delta, plain.delta, atol=1e-3)


def test_training_without_cut_units_is_the_same() -> None:
    results = []
    for needs_gradients in (True, False):
        trainer = SgdTrainer(network(), samples(), cross_entropy, "cpu", None)
        mask = np.ones(len(trainer.network), bool)
        mask[trainer.network.slices["0.weight"]] = np.arange(32) < 20  # cuts three of eight neurons
        mask[trainer.network.slices["3.weight"]] = np.arange(24) % 8 < 5
        start = np.where(mask, trainer.network.vector(), np.float32(0))
        results.append(trainer.train(work(
            trainer.network, mask=mask, parameters=start, needs_gradients=needs_gradients)))
    assert trainer.small and len(trainer.small[1]) < len(trainer.network)
    rows = np.r_[trainer.network.slices["0.weight"], trainer.network.slices["3.weight"]]
    assert np.allclose(results[0].delta[rows], results[1].delta[rows], atol=1e-6)
    assert results[0].loss == pytest.approx(results[1].loss)


def test_data_that_sums_could_show_are_found() -> None:
    def faults(data: TensorDataset) -> str | None:
        return SgdTrainer(network(), data, cross_entropy, "cpu", None).scaling_fault()

    values, labels = samples().tensors
    assert not faults(samples())
    assert "mean 0 and deviation 1" in faults(TensorDataset(values + 3, labels))
    assert faults(TensorDataset(values * 10, labels))
    assert not faults(TensorDataset((values > -5).float(), labels))
    values[:, 0] = 1
    values[:, 2] *= 88
    assert "column 2 " in faults(TensorDataset(values, labels))


class Visit(NamedTuple):
    inputs: dict[str, tuple[torch.Tensor, torch.Tensor]]
    target: int


class Clinic(torch.nn.Module):
    """Takes nested inputs, and has a buffer."""

    def __init__(self) -> None:
        super().__init__()
        self.body = network()
        self.register_buffer("offset", torch.zeros(4))

    def forward(self, inputs: dict[str, list[torch.Tensor]]) -> torch.Tensor:
        first, second = inputs["values"]
        return self.body(first + second + self.offset)  # type: ignore[no-any-return]


def test_no_tensor_stays_on_the_wrong_device() -> None:
    visits = [Visit({"values": (values, values)}, 1) for values, _ in samples()]
    loss = torch.nn.CrossEntropyLoss(weight=torch.ones(3))
    trainer = SgdTrainer(Clinic(), visits, loss, "meta", None)  # type: ignore[arg-type]  # stands for a GPU
    mask = trainer.network.split(torch.ones(len(trainer.network), dtype=torch.bool))
    with FakeTensorMode(allow_non_fake_inputs=True):  # refuses to mix devices
        gradients, total = trainer.run_steps(
            trainer.network, [trainer.batch(range(20), trainer.data)], 0.1, mask, [1, 2, 3])
    assert {value.device.type for value in [total, *gradients.values(), *trainer.network.tensors.values()]} == {"meta"}


def test_training_stays_where_the_model_is() -> None:
    (model := network()).to = None  # it may be spread over several GPUs
    assert SgdTrainer(model, samples(), cross_entropy, None, None).device.type == "cpu"


def test_runs_do_not_mix() -> None:
    def trainer() -> SgdTrainer:
        model = network()
        model[1].momentum = None  # then its counter, which does not travel, weighs the statistics
        return SgdTrainer(model, samples(), cross_entropy, "cpu", None)

    alone, shared = trainer(), trainer()
    first, second = shared.fork(), shared.fork()
    second.arrange([{"layer": name, "shape": shape} for name, shape in reversed(shared.network.shapes().items())])
    asked = work(alone.network)
    for _ in range(2):
        second.train(work(second.network))
        assert np.array_equal(first.train(asked).delta, alone.train(asked).delta)
