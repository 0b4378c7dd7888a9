"""The script's side of the pipe. PythonPartnersTest takes part in real runs."""

import math
import multiprocessing
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import torch
from test_training import cross_entropy, samples

import coppice
from coppice._pipe.bridge import Bridge, own_score, prepared
from coppice._pipe.child import Child
from coppice._pipe.terminal import read_answer
from coppice._torch.sgd import SgdTrainer


@pytest.mark.parametrize("nobody", [EOFError, NotImplementedError])  # a script without a terminal, and a notebook
def test_questions_need_a_person(nobody: type[Exception], monkeypatch: pytest.MonkeyPatch) -> None:
    def ask() -> str:
        raise nobody

    monkeypatch.setattr("builtins.input", ask)
    assert read_answer(lambda: True) is None


def test_withdrawn_question_leaves_the_input_to_the_next(monkeypatch: pytest.MonkeyPatch) -> None:
    read, write = os.pipe()
    with os.fdopen(read) as terminal, os.fdopen(write, "wb", 0) as keyboard:
        monkeypatch.setattr("sys.stdin", terminal)
        monkeypatch.setattr("sys.__stdin__", terminal)
        keyboard.write(b"\ny\n")
        assert [read_answer(lambda: False), read_answer(lambda: True), read_answer(lambda: True)] == [None, "", "y"]


def test_another_network_is_refused() -> None:
    trainer = SgdTrainer(torch.nn.Linear(4, 3, bias=False), samples(), cross_entropy, "cpu", None)
    run = {"runId": "tumours", "model": {"tensors": [{"layer": "weight", "role": "WEIGHT", "shape": [2, 4]}]}}
    with pytest.raises(coppice.Refused, match=r"not the network of run tumours: weight is \[2, 4\] in its network"):
        prepared(trainer, run, trains=False)


def test_a_second_process_of_the_same_script_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LOCAL_RANK", "1")
    with pytest.raises(coppice.Refused, match="devices=1"):
        coppice.join("a.invitation", model=torch.nn.Linear(4, 3), data=samples(), loss=cross_entropy)


def test_another_build_is_refused(bundle: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("coppice._pipe.child.PROTOCOL", 0)
    with pytest.raises(coppice.Refused, match="does not fit this build of Coppice"):
        coppice.open(bundle)


@pytest.mark.parametrize(("statement", "first_line"), [
    ("raise coppice.SuspectModel('It is ruined.')", "It is ruined."), ("1 / 0", "Traceback (most recent call last):")])
def test_only_an_uncaught_refusal_is_one_sentence(statement: str, first_line: str) -> None:
    ended = subprocess.run([sys.executable, "-c", f"import coppice; {statement}"], capture_output=True, text=True)
    assert (ended.returncode, ended.stderr.splitlines()[0]) == (1, first_line)


def refuse() -> None:
    raise coppice.SuspectModel("It is ruined.", "SCRIPT")


def test_a_refusal_passes_through_a_process_pool() -> None:
    with multiprocessing.get_context("fork").Pool(1) as workers, pytest.raises(coppice.SuspectModel) as raised:
        workers.apply_async(refuse).get(30)
    assert (str(raised.value), raised.value.reason) == ("It is ruined.", "SCRIPT")


def test_ctrl_c_is_no_refusal(bundle: Path, capsys: pytest.CaptureFixture[str]) -> None:
    class Interrupted(Child):
        def messages(self) -> Any:
            raise KeyboardInterrupt

    child = Interrupted("evaluate", directory=bundle)
    with pytest.raises(KeyboardInterrupt):
        Bridge(SgdTrainer(torch.nn.Linear(4, 3), samples(), cross_entropy, "cpu", None)).serve(child)
    assert "Start the same script again" in capsys.readouterr().out and not child.is_alive()


def test_model_keeps_its_weights_if_those_of_the_run_are_suspect() -> None:
    model = torch.nn.Sequential(torch.nn.Linear(4, 3), torch.nn.BatchNorm1d(3))
    before = model[0].weight.clone()
    with pytest.raises(coppice.SuspectModel), coppice._restored_if_suspect(model):
        torch.nn.init.zeros_(model[0].weight)
        model[1].running_var += 1000
        raise coppice.SuspectModel("ruined")
    assert model[0].weight.equal(before) and model[1].running_var.tolist() == [1, 1, 1]


@pytest.mark.parametrize(("returned", "expected"), [
    ({"dice_loss": 0.3, "val/Dice": 0.8, "samples": 70}, {"loss": 0.3, "quality": 0.8}),
    ({"rmse": math.nan}, {"loss": math.inf}),
    ({"seconds": 3}, {"loss": pytest.approx(math.log(3)), "quality": pytest.approx(0.33, abs=0.2)}),  # of the samples
    ("no numbers", {"reason": "SCRIPT"})])
def test_a_model_is_scored_by_what_the_names_tell(returned: Any, expected: dict[str, Any]) -> None:
    trainer = SgdTrainer(torch.nn.Linear(4, 3), samples(), cross_entropy, "cpu", lambda _: returned)
    score = own_score(trainer, 0 * trainer.network.vector())
    assert {name: score.get(name) for name in expected} == expected


@pytest.mark.parametrize(("returned", "beats"), [
    ({"accuracy": 0.95, "val_auc": 0.5}, False), ({"AUC": 80}, True), ({"r2": -16.5}, False), ({"r2": 0.1}, True),
    ({"pr_auc": 0.3}, None), ({"accuracy": 0.1}, None)])
def test_some_names_tell_what_guessing_scores(returned: dict[str, float], beats: bool | None) -> None:
    trainer = SgdTrainer(torch.nn.Linear(4, 3), samples(), cross_entropy, "cpu", lambda _: returned)
    *named, own = own_score(trainer, trainer.network.vector())["evidence"]
    assert named == ([] if beats is None else [{"beatsGuessing": beats}])
    assert sum(own["answers"]["samples"]) == own["samples"] == 60


def test_outputs_in_another_unit_than_the_targets_are_judged_by_the_loss() -> None:
    inputs = torch.linspace(3, 5, 60)[:, None]
    model, data = torch.nn.Linear(1, 1, bias=False), torch.utils.data.TensorDataset(inputs, inputs.exp())
    torch.nn.init.ones_(model.weight)
    poisson, squared = (
        own_score(trainer := SgdTrainer(model, data, loss, "cpu", None), trainer.network.vector())["evidence"]
        for loss in (torch.nn.PoissonNLLLoss(), torch.nn.MSELoss()))
    assert poisson == [{"beatsGuessing": True}] and "answers" in squared[0]
