"""Whole simulations, with the clone's build of Coppice."""

import contextlib
import os
import re
import runpy
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import torch
from test_own_loop import loop
from test_training import cross_entropy, network, samples

import coppice
from coppice._torch.network import Network


@pytest.fixture(autouse=True)
def leaves_no_process_and_no_keys(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    yield
    assert subprocess.run(["pgrep", "-P", str(os.getpid()), "-f", "[-]-simulate"]).returncode == 1
    assert not list(tmp_path.rglob("work"))


def test_the_first_script_of_the_guide(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for variable in ("COPPICE_BOOTSTRAP", "COPPICE_REGISTRY", "HTTPS_PROXY"):  # of somebody's real coalition
        monkeypatch.setenv(variable, "localhost:1")
    monkeypatch.setenv("NO_PROXY", "")
    monkeypatch.setenv("no_proxy", "")
    script: dict[str, Any] = {}
    blocks = re.findall(r"```python\n(.*?)```", (root / "docs/pytorch.md").read_text(), re.DOTALL)
    exec(blocks[0], script)

    run, model = script["run"], script["model"]
    small = script["small"]
    assert 8 <= small[0].out_features <= 64 and script["test"](small) == script["test"](model)
    weights = torch.cat([value.flatten() for value in small.parameters() if value.dim() > 1])
    exec(next(block for block in blocks if "load_compact" in block), script)
    assert script["small"] is not small and script["test"](script["small"]) == script["test"](model)
    figures = run.figures
    assert figures.index.tolist() == list(range(-1, 8)) and figures.sent.is_monotonic_increasing
    assert figures.accuracy[-1] < 0.7 < 0.9 < figures.accuracy[7] == script["test"](model)["accuracy"]
    assert figures.sent[7] == run.traffic.sent > 8 * len(weights) and len(run.rounds) == 8
    assert not any(path.stat().st_mode & 0o077 for path in Path("coppice-data").rglob("*"))
    coppice.save(model, "trained.npz")
    command = Path(sys.executable).parents[2] / "bin/coppice"  # pip has installed it with the package
    subprocess.run([command, "audit", "verify", "--bundle", run.directory, "--model", "trained.npz"], check=True)


def test_coppice_can_train_too(capfd: pytest.CaptureFixture[str]) -> None:
    data = [samples(count) for count in (60, 70, 80, 90)]
    seen: list[coppice.Round] = []
    run = coppice.simulate(
        model=network(), data=data, loss=cross_entropy, test=samples(), rounds=4, on_round=seen.append,
        settings={"privacy.keepers": "[partner-1, partner-2]"})
    assert "not agreed" not in capfd.readouterr().out  # the others rely on these keepers without a question
    assert run.figures.loss[3] < run.figures.loss[-1] and len(run.rounds.contributors[0]) == 4
    assert [(closed.number, closed.figures["loss"]) for closed in seen] == list(run.figures.loss.items())[1:]


def test_a_density_leaves_that_share_of_the_weights() -> None:
    model = torch.nn.Sequential(torch.nn.Linear(4, 128), torch.nn.ReLU(), torch.nn.Linear(128, 3))
    coppice.simulate(model=model, data=samples(300), train=loop, rounds=8, density=0.3)
    weights = torch.cat([value.flatten() for value in model.parameters() if value.dim() > 1])
    assert (weights != 0).float().mean() == pytest.approx(0.3, abs=0.01)


def shuffling(model: torch.nn.Module, data: Any) -> None:
    optimiser = torch.optim.SGD(model.parameters(), 0.2)
    for inputs, targets in torch.utils.data.DataLoader(data, 10, shuffle=True):
        optimiser.zero_grad()
        cross_entropy(model(inputs), targets).backward()
        optimiser.step()


@pytest.mark.parametrize("how", [{"train": shuffling}, {"loss": cross_entropy}])
def test_a_seed_fixes_the_weights(how: dict[str, Any]) -> None:
    def simulated() -> tuple[torch.Tensor, float]:
        torch.manual_seed(0)
        model = torch.nn.Sequential(torch.nn.Linear(4, 16), torch.nn.Dropout(), torch.nn.Linear(16, 3))
        coppice.simulate(model=model, data=data, rounds=3, test=lambda _: {"chance": torch.rand(1)}, **how)
        return torch.nn.utils.parameters_to_vector(model.parameters()), torch.rand(1).item()

    data = [samples()] * 5
    (first, after_first), (second, after_second) = simulated(), simulated()
    assert (first - second).abs().max() < 1e-6 and after_first == after_second


def test_a_second_simulation_says_that_it_continues(capfd: pytest.CaptureFixture[str]) -> None:
    model = torch.nn.Sequential(torch.nn.Linear(4, 64), torch.nn.ReLU(), torch.nn.Linear(64, 3))
    for is_second in False, True:
        coppice.simulate(model=model, data=samples(180), train=shuffling, rounds=6, density=0.3 if is_second else 0.5)
        said = capfd.readouterr().out
        assert ("continues from them" in said) == ("Your network counts as pruned" in said) == is_second
    assert "starts with all weights" not in said and "network.npz" not in said


def test_a_last_model_that_scores_far_worse_than_the_first_is_held_back() -> None:
    model = network()
    first = next(model.parameters()).clone()

    def test(tested: torch.nn.Module) -> dict[str, float]:
        return {"accuracy": 0.95 if next(tested.parameters()).equal(first) else 0.2}

    with pytest.raises(coppice.SuspectModel, match=r"began with score 0\.950, and ended with score 0\.200"):
        coppice.simulate(model=model, data=samples(180), train=loop, test=test, rounds=1)
    assert next(model.parameters()).equal(first)


def test_with_noise_a_far_worse_score_only_warns(capfd: pytest.CaptureFixture[str]) -> None:
    model = torch.nn.Linear(4, 3)  # noise rules out batch normalisation
    first = next(model.parameters()).clone()
    coppice.simulate(
        model=model, data=samples(180), loss=cross_entropy, rounds=2, settings={"privacy.epsilon": 8},
        test=lambda tested: {"auc": 0.95 if next(tested.parameters()).equal(first) else 0.2})
    said = "".join(capfd.readouterr())
    assert "the noise may be too strong" in said and "No seed fixes the noise" in said


@pytest.mark.parametrize("has_noise", [False, True])
def test_a_first_model_that_guesses_is_held_back_unless_noise_must_hide_that(
        has_noise: bool, capfd: pytest.CaptureFixture[str]) -> None:
    inputs = torch.randn(140, 1)
    data = [torch.utils.data.TensorDataset(inputs, sign * inputs) for sign in (1, 1, -1)]
    model = torch.nn.Linear(1, 1)
    with contextlib.nullcontext() if has_noise else pytest.raises(coppice.SuspectModel, match="guessing on your"):
        coppice.simulate(
            model=model, data=data, loss=torch.nn.MSELoss(), rounds=2,
            settings={"privacy.epsilon": 8} if has_noise else {})
    assert ("You still get it" in "".join(capfd.readouterr())) == has_noise


def test_with_noise_a_published_score_holds_a_model_back() -> None:
    inputs = torch.randn(200, 1)
    with pytest.raises(coppice.SuspectModel, match="no better than guessing on 200 test samples"):
        coppice.simulate(
            model=torch.nn.Linear(1, 1), data=torch.utils.data.TensorDataset(inputs, inputs), loss=torch.nn.MSELoss(),
            test=torch.utils.data.TensorDataset(inputs, inputs + 30), rounds=2, settings={"privacy.epsilon": 8})


def test_a_loop_that_does_not_beat_a_network_of_zeros_is_held_back() -> None:
    def test(model: torch.nn.Module) -> dict[str, float]:
        inputs, targets = samples(300).tensors
        return {"loss": float(cross_entropy(model(inputs), (targets + 1) % 3))}

    with pytest.raises(coppice.SuspectModel, match="no better than guessing on your samples"):
        coppice.simulate(model=torch.nn.Linear(4, 3), data=samples(180), train=shuffling, test=test, rounds=2)


def test_settings_may_be_booleans_and_no_score_is_lost() -> None:
    run = coppice.simulate(
        model=network(), data=samples(180), train=loop, test=lambda _: {"density": 7}, rounds=1,
        settings={"privacy": True})
    assert run.definition["privacy"] and (run.figures.test_density[0], run.figures.density[0]) == (7, 1)


def test_a_loop_that_uses_a_layer_of_the_global_model_is_refused() -> None:
    model = network()
    with pytest.raises(coppice.Refused, match="partner-.: .* as its first argument"):
        coppice.simulate(
            model=model, data=samples(180), train=lambda own, data: loop(own[:3].append(model[3]), data), rounds=1)
    loop(model, samples())


def interrupt() -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background jobs ignore the signal
    signal.raise_signal(signal.SIGINT)
    time.sleep(10)


@pytest.mark.parametrize(("fail", "error"), [(lambda: 1 / 0, ZeroDivisionError), (interrupt, KeyboardInterrupt)])
def test_a_failure_reaches_the_script_and_leaves_the_model(fail: Any, error: type[BaseException]) -> None:
    def failing(model: torch.nn.Module, data: Any, round: int) -> None:
        fail() if round == 2 else loop(model, data)

    before = Network(model := network()).vector()
    with pytest.raises(error) as raised:
        coppice.simulate(model=model, data=samples(180), train=failing, test=lambda _: {"one": 1}, rounds=4)
    assert "failing" in [entry.name for entry in raised.traceback]
    assert (Network(model).vector() == before).all() and not list(Path("coppice-data").iterdir())


def test_a_killed_script_leaves_no_keys_and_no_weights() -> None:
    script = '''
import coppice, os, torch
coppice.simulate(model=torch.nn.Linear(4, 3), data=torch.randn(180, 4), train=lambda *_: os.kill(os.getpid(), 9),
                 rounds=1, directory="killed")'''
    # The pipes end when Java has ended, too.
    assert subprocess.run([sys.executable, "-c", script], capture_output=True).returncode == -signal.SIGKILL
    deadline = time.monotonic() + 30
    while os.listdir("killed") != ["coppice.log"]:  # noqa: PTH208
        assert time.monotonic() < deadline
        time.sleep(0.1)


def test_the_example_fine_tunes_a_pretrained_model(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    import peft
    import transformers

    monkeypatch.setattr("sys.argv", ["texts_lora.py"])
    example = runpy.run_path(str(root / "python/examples/texts_lora.py"))
    base = transformers.AutoModelForSequenceClassification.from_pretrained(example["NAME"], num_labels=4)
    saved = peft.PeftModel.from_pretrained(base, "coppice-data/texts-adapters")
    labels = list(example["texts"]["test"]["label"])
    assert example["test"](saved)["accuracy"] > max(map(labels.count, labels)) / len(labels) + 0.3
