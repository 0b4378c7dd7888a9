"""An operator who works in Python, with a real host and three scripts."""

import json
import re
import signal
import subprocess
import sys
import threading
from pathlib import Path

import coalition
import onnxruntime
import pytest
import torch
from tensorboard.backend.event_processing.event_accumulator import EventAccumulator

import coppice

COMMAND = Path(sys.executable).parents[2] / "bin/coppice"
PARTNER = """
import json, sys
torch.set_num_threads(1)
while True:
    seen = []
    coppice.join(sys.argv[1] + ".invitation", model=model, data=data, train=train, test=test, trust_operator=True,
                 on_round=seen.append, own_figures=sys.argv[1] == "clinic-a")
    print("SEEN", json.dumps([coppice.compact(model, points)[0].out_features, seen]), flush=True)
"""


def result(partner):
    return json.loads(next(line for line in partner.stdout if line.startswith("SEEN")).removeprefix("SEEN"))


def test_the_operator_starts_follows_finishes_and_exports(root, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    blocks = re.findall(r"```python\n(.*?)```", (root / "docs/pytorch.md").read_text(), re.DOTALL)
    shared = "import torch; torch.manual_seed(0)\n" + blocks[0][:blocks[0].index("run = coppice.simulate")]
    script = {}
    exec(shared, script)
    model, points = script["model"], script["points"]
    with pytest.raises(coppice.Refused, match="not the directory of a running"):
        coppice.start(model=model)

    with coalition.hosted(COMMAND, tmp_path), coalition.joined(shared + PARTNER, tmp_path) as partners:
        with pytest.raises(coppice.Refused, match="smallest size limit"):
            coppice.start(model=model, max_macs=5, example=points)
        run = coppice.start(
            model=model, rounds=12, max_macs=640, example=points, settings={"evaluation.every": 1}, run="first")
        signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job would ignore Ctrl-C
        main = threading.get_ident()
        with pytest.raises(KeyboardInterrupt):
            run.follow(lambda closed: closed.number or signal.pthread_kill(main, signal.SIGINT))
        tested = []
        coppice.evaluate(
            "coalition", model=model, data=script["data"], loss=torch.nn.functional.cross_entropy,
            on_round=tested.append)
        exec(next(block for block in blocks if "SummaryWriter" in block), script | {"run": run})
        board = EventAccumulator("runs").Reload()
        assert [event.step for event in board.Scalars("first/density")] == list(range(12))
        assert board.Scalars("first/accuracy")[-1].value == pytest.approx(tested[-1].figures["accuracy"])

        (width, own), (_, public), _ = map(result, partners)
        assert 8 <= width <= 64 and [number for _, number, _ in public] == list(range(12))
        assert {name for *_, figures in public for name in figures} <= {*tested[-1].figures}
        assert all({"own_train_loss", "own_accuracy"} <= figures.keys() for *_, figures in own)

        run.export("model.onnx")
        found, = onnxruntime.InferenceSession("model.onnx").run(None, {"input": points.numpy()})
        torch.testing.assert_close(torch.from_numpy(found), model(points), atol=1e-3, rtol=1e-3)
        assert Path("model.onnx").stat().st_size < 4000
        run.export("trained.npz")
        subprocess.run([COMMAND, "result", "first"], check=True)
        subprocess.run([COMMAND, "audit", "verify", "--bundle=first/proof", "--model=trained.npz"], check=True)

        # A series keeps its size, also if it ends early.
        later = coppice.start(rounds=1000, options=["--from", "first"])
        later.follow(lambda closed: closed.number == 1 and later.finish())
        assert 2 <= len(later.rounds) < 1000 and result(partners[0])[0] == width
        with pytest.raises(coppice.Refused, match="finished"):
            later.finish()
