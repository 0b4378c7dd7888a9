"""Apps of the real Flower, in the version that python/install names."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from flwr.app import Array, ArrayRecord, ConfigRecord, Message, MetricRecord, RecordDict
from flwr.client import NumPyClient
from flwr.clientapp import ClientApp

import coppice
from coppice._flower.app import AppTrainer
from coppice._trainer import SUFFIXES, Work

TENSORS = [
    {"layer": "0", "role": "WEIGHT", "shape": [2, 2]}, {"layer": "0", "role": "BIAS", "shape": [2]},
    *({"layer": "1", "role": role, "shape": [2]} for role in SUFFIXES)]
ROUND = Work(2, [[0] * 10] * 5, 0.5, np.ones(14, np.float32), np.ones(14, bool), False)


def network() -> torch.nn.Module:
    return torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.BatchNorm1d(2))


@pytest.fixture
def app(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Changes its weights by what it was told, and by the number of its rounds."""
    (tmp_path / "pyproject.toml").write_text("[tool.flwr.app.config]\nlocal.epochs = 7\nbatch-size = 8\n")
    monkeypatch.chdir(tmp_path)
    app = ClientApp()

    @app.train()
    def train(msg: Any, context: Any) -> Any:
        model, config = network(), msg.content["config"]
        model.load_state_dict({name: torch.tensor(array.numpy()) for name, array in msg.content["arrays"].items()})
        context.state[f"round {len(context.state)}"] = ConfigRecord()
        state = model.state_dict()
        state["0.weight"] += torch.tensor([
            [context.run_config["local.epochs"], context.run_config["batch-size"]],
            [config["lr"], config["server-round"]]])
        state["0.bias"] += torch.tensor([context.node_config["partition-id"], len(context.state)])
        arrays = ArrayRecord({name: Array(value.numpy()) for name, value in reversed(state.items())})
        metrics = MetricRecord({"num-examples": 60, "train_loss": 0.25})
        return Message(RecordDict({"arrays": arrays, "metrics": metrics}), reply_to=msg)

    @app.evaluate()
    def evaluate(msg: Any, context: Any) -> Any:
        metrics = MetricRecord({"num-examples": 9, "eval_loss": 0.5, "eval_acc": 0.75})
        return Message(RecordDict({"metrics": metrics}), reply_to=msg)

    return app


@pytest.mark.parametrize("model", [None, network()])
def test_app_gets_its_settings_and_a_state_for_each_run(app: Any, model: Any) -> None:
    trainer = AppTrainer(app, model, {"batch-size": 16}, {"partition-id": 4})
    first, second = trainer.fork(), trainer.fork()
    assert not any(run.arrange(TENSORS) or run.rehearse() for run in (first, second))
    trained = first.train(ROUND)
    assert list(trained.delta) == [7, 16, 0.5, 3, 4, 1] + [0] * 8 and trained.loss == 0.25
    assert [run.train(ROUND).delta[5] for run in (first, second)] == [2, 1]
    assert str(first.test(ROUND.parameters)) == "accuracy 0.7500, loss 0.5000"
    assert first.finish(trained.delta)[1].tolist() == [4, 1]
    assert model is None or model[0].bias.tolist() == [4, 1]
    other = trainer.fork()
    assert "1.weight" in (other.arrange(TENSORS[:2]) or other.rehearse())


def test_app_with_a_client_fn_trains_and_tests() -> None:
    class Adding(NumPyClient):
        def fit(self, parameters: Any, config: Any) -> Any:
            return [array + 2 for array in parameters], 60, {}

        def evaluate(self, parameters: Any, config: Any) -> Any:
            return 0.5, 9, {"accuracy": 0.75}

    trainer = AppTrainer(ClientApp(client_fn=lambda context: Adding().to_client()), None, {}, {})
    assert not (trainer.arrange(TENSORS) or trainer.rehearse())
    assert list(trainer.train(ROUND).delta) == [2] * 14
    assert str(trainer.test(ROUND.parameters)) == "accuracy 0.7500, loss 0.5000"


def test_what_an_app_lacks_is_said(app: Any) -> None:
    with pytest.raises(coppice.Refused, match='give node_config={"partition-id": ...}'):
        AppTrainer(app, network(), {}, {}).rehearse()
    with pytest.raises(coppice.Refused, match="give it a function with @app.train"):
        coppice.join("a.invitation", client=type(app)())
