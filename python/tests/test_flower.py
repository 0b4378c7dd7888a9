"""Clients in the way of Flower's guides."""

import types
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

import coppice
from coppice._flower.client import FlowerTrainer
from coppice._trainer import Arrays, Work


class Client:
    """Sends all of state_dict, also the counter of batch normalisation."""

    def __init__(self, samples: int = 100) -> None:
        self.net = torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.BatchNorm1d(2))
        self.samples = samples
        self.config: dict[str, Any] = {}

    def get_parameters(self, config: dict[str, Any]) -> Arrays:
        return [value.numpy().copy() for value in self.net.state_dict().values()]

    def fit(self, parameters: Arrays, config: dict[str, Any]) -> tuple[Arrays, int, dict[str, Any]]:
        self.config = config
        names = self.net.state_dict()
        self.net.load_state_dict({name: torch.tensor(value) for name, value in zip(names, parameters, strict=True)})
        self.net(torch.ones(4, 2))  # counts one more batch
        return self.get_parameters({}), self.samples, {"train_loss": 0.5}

    def evaluate(self, parameters: Arrays, config: dict[str, Any]) -> tuple[float, int, dict[str, Any]]:
        return 0.25, 10, {"accuracy": 0.75}


def work(trainer: FlowerTrainer) -> Work:
    parameters = np.concatenate([array.ravel() for array in trainer.example]).astype(np.float32)
    return Work(2, [[0] * 10] * 5, 0.1, parameters, np.ones(len(parameters), bool), False)


def test_client_trains_as_it_does_in_flower() -> None:
    client = Client()
    trainer = FlowerTrainer(client)
    trained = trainer.train(work(trainer))
    assert trained.delta[-1] == 1 and trained.loss == 0.5
    assert client.config["server_round"] == 3 and client.config["lr"] == 0.1
    tested = trainer.test(trained.delta)
    assert tested and (tested.loss, tested.samples, tested.judged.accuracy) == (0.25, 10, 0.75)
    assert trainer.finish(np.full(len(trained.delta), 2.6, np.float32))[-1] == 3


def test_client_with_few_samples_stays_out_of_private_rounds() -> None:
    trainer = FlowerTrainer(Client(samples=49))
    trainer.hide_rare_values(range(100))
    with pytest.raises(coppice.Refused, match="used only 49 samples; a private run needs 50"):
        trainer.train(work(trainer))


def test_arrays_must_have_the_shapes_of_the_run() -> None:
    tensors = [{"shape": shape} for shape in ([2, 2], [2], [2], [2], [2], [2], [1])]
    assert FlowerTrainer(Client()).arrange(tensors) is None
    assert "your client has [[2, 2]," in (FlowerTrainer(Client()).arrange(tensors[:3]) or "")
    client = Client()
    client.get_parameters = lambda config: []  # type: ignore[method-assign]
    trainer = FlowerTrainer(client)
    assert trainer.arrange(tensors) is None and len(trainer.example) == 7
    client.fit = lambda arrays, config: (  # type: ignore[method-assign]
        [*arrays[:-1], arrays[-1].squeeze()], 100, {})  # as PyTorch gives counters
    assert not trainer.train(work(trainer)).delta.any()


def test_only_clients_with_arrays_take_part() -> None:
    wrapped = types.SimpleNamespace(numpy_client=Client())  # as client_fn() returns it
    assert FlowerTrainer(wrapped).client is wrapped.numpy_client  # type: ignore[arg-type]
    for other in (lambda context: Client(), types.SimpleNamespace(fit=lambda instructions: None)):
        with pytest.raises(coppice.Refused, match=r"must have fit\(parameters, config\)"):
            FlowerTrainer(other)  # type: ignore[arg-type]


def test_mistakes_of_a_client_do_not_become_updates() -> None:
    client = Client()
    trainer = FlowerTrainer(client)
    client.evaluate = lambda parameters, config: (0.0, 0, {})  # type: ignore[method-assign]
    assert trainer.test(work(trainer).parameters) is None
    client.fit = lambda parameters, config: (parameters[::-1], 100, {})  # type: ignore[method-assign]
    with pytest.raises(coppice.Refused, match=r"must return arrays of \[\(2, 2\), .*, but returned \[\(1,\), "):
        trainer.train(work(trainer))


def test_what_does_not_fit_is_refused_before_joining(invitation: Path) -> None:
    regression = types.SimpleNamespace(fit=lambda X, y, sample_weight=None: None)  # noqa: N803  as in scikit-learn
    silent, broken = Client(), Client()
    silent.fit = lambda parameters, config: None
    broken.fit = lambda parameters, config: config["epochs"]
    few = {"model": torch.nn.Linear(1, 1), "data": [(torch.ones(1),) * 2] * 49, "loss": torch.nn.MSELoss()}
    for sentence, arguments in (
            ("wrap it in a ClientApp", {"client": regression}),
            ("model= takes a torch.nn.Module", {**few, "model": regression}),
            ("must return its arrays, the number of samples", {"client": silent}),
            (r"'epochs' \(KeyError at .*test_flower.py", {"client": broken}),
            ('must be "required" or "optional"', {**few, "noise": True}),
            ("must be True or False", {**few, "trust_operator": "no"})):
        with pytest.raises(coppice.Refused, match=sentence):
            coppice.join(invitation, directory=invitation, **arguments)  # a later step would fail at this directory
    for arguments in ({"client": Client(49)}, few):
        with pytest.raises(coppice.Refused, match="only 49 samples"):
            coppice.join(invitation, directory=invitation.parent / "a", **arguments)


@pytest.fixture
def invitation(tmp_path: Path) -> Path:
    path = tmp_path / "a.invitation"
    path.write_text(
        f"address=https://localhost:1\npartner=a\nexpires=2999-01-01\nsecret=MC4CAQAwBQYDK2VwBCIEI{'A' * 43}\n")
    return path
