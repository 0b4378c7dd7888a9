"""All partners hold the same model, and loss= keeps a script's meaning."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from test_training import cross_entropy, judge, network, samples, work
from torch import nn
from torch.utils.data import TensorDataset

import coppice
from coppice._torch.network import Network, frozen_fault
from coppice._torch.sgd import SgdTrainer


def partly_frozen() -> nn.Module:
    model = network()
    model[0].requires_grad_(False)
    model.register_buffer("order", torch.arange(4))
    model.register_buffer("waves", torch.ones(4), persistent=False)
    return model


@pytest.mark.parametrize("name", ["0.bias", "order", "waves"])
def test_the_frozen_tensor_that_differs_is_named(name: str, tmp_path: Path) -> None:
    coppice.save(nn.DataParallel(partly_frozen()), tmp_path / "net.npz")
    saved = np.load(tmp_path / "net.npz")
    run = {"frozen": [
        {"name": key.removeprefix("frozen:"), "sha256": saved[key].tobytes().hex()}
        for key in saved if key.startswith("frozen:")]}
    model = partly_frozen()
    model(samples()[:][0])  # changes counters and statistics
    assert "3.weight" in saved and frozen_fault(Network(model).digests(), run) is None
    dict([*model.named_parameters(), *model.named_buffers()])[name][0] += 1
    assert frozen_fault(Network(model).digests(), run).startswith(f"your frozen tensor {name} ")


def test_training_must_not_change_frozen_tensors() -> None:
    trainer = SgdTrainer(model := partly_frozen(), samples(), cross_entropy, None, None)
    model.register_forward_hook(lambda *_: setattr(model, "order", model.order + 1))
    with pytest.raises(coppice.Refused, match="has changed order, which is not sent"):
        trainer.train(work(trainer.network))


def test_the_scales_of_a_quantised_layer_are_frozen() -> None:
    model = network()
    model[2].register_buffer("qweight", torch.ones(8, 8, dtype=torch.int8))
    model[2].register_buffer("scales", torch.ones(8))
    model.register_state_dict_post_hook(lambda _, state, *__: state.update({"0.weight.absmax": torch.ones(2)}))
    assert Network(model).digests().keys() == {"2.qweight", "2.scales", "0.weight.absmax"}


def test_only_npz_files_are_written(tmp_path: Path) -> None:
    with pytest.raises(coppice.Refused, match="must end with .npz"):
        coppice.save(network(), tmp_path / "network.safetensors")


def test_with_noise_no_buffer_carries_one_sample_to_the_next() -> None:
    model, seen = nn.Linear(4, 3), []
    model.register_buffer("counts", torch.zeros(3, dtype=torch.long))
    trainer = SgdTrainer(model, samples(3), cross_entropy, None, None)
    model.register_forward_hook(lambda *_: seen.append(int(model.counts.add_(1)[0])))
    trainer.train(work(trainer.network, sensitivity=1000))
    assert seen == [1, 1, 1]


class Counting(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("seen", torch.zeros(1))

    def forward(self, inputs: torch.Tensor) -> torch.Tensor:
        self.seen = self.seen + len(inputs)
        return inputs

    def get_extra_state(self) -> Any:
        return {"version": 2}


def test_reassigned_buffers_travel() -> None:
    trainer = SgdTrainer(network().append(Counting()), samples(), cross_entropy, None, None)
    asked = work(trainer.network)
    assert [trainer.train(asked).delta[-1] for _ in range(2)] == [100, 100]
    trainer.finish(asked.parameters)
    assert trainer.network.model[4].seen == 0 and trainer.buffers == ["4.seen"]


def test_a_layer_in_eval_mode_stays_there() -> None:
    model = network()
    model[1].eval()
    trainer = SgdTrainer(model, samples(), cross_entropy, None, samples())
    trainer.test(trainer.network.vector())
    assert not trainer.train(work(trainer.network)).delta[trainer.network.slices["1.running_mean"]].any()


def test_what_loss_cannot_follow_points_to_train() -> None:
    centres = nn.Parameter(torch.eye(3))
    for data, loss in [
            (samples(), lambda outputs, targets: cross_entropy(outputs @ centres, targets)),
            ([*samples(), (torch.zeros(5), torch.tensor(0))], cross_entropy),
            ([[{"crop": torch.zeros(4)}] * 4] * 60, cross_entropy),
            (torch.utils.data.DataLoader(samples()), cross_entropy)]:
        with pytest.raises(coppice.Refused, match="train="):
            SgdTrainer(network(), data, loss, None, None)


def test_ignored_labels_do_not_count() -> None:
    assert judge(torch.eye(3), torch.tensor([0, -100, 0]), cross_entropy).accuracy == 0.5


def test_a_frozen_convolution_takes_unscaled_pixels() -> None:
    model = nn.Sequential(nn.Conv2d(1, 1, 3).requires_grad_(False), nn.Flatten(), nn.Linear(4, 2))
    data = TensorDataset(255 * torch.rand(60, 1, 4, 4), torch.arange(60) % 2)
    assert SgdTrainer(model, data, cross_entropy, None, None).scaling_fault() is None


def test_the_sample_with_a_nan_is_named() -> None:
    trainer = SgdTrainer(network(), samples(), cross_entropy, None, None)
    trainer.data.tensors[0][17, 2] = torch.nan
    with pytest.raises(coppice.Refused, match="sample 17 "):
        trainer.train(work(trainer.network))


def test_pruned_model_is_a_small_file(tmp_path: Path) -> None:
    model = nn.Linear(300, 300)
    model.weight.data *= torch.rand(300, 300) < 0.1
    coppice.save(model, tmp_path / "pruned.npz")
    assert (tmp_path / "pruned.npz").stat().st_size < model.weight.nbytes / 5
    assert np.array_equal(np.load(tmp_path / "pruned.npz")["weight"], model.weight.detach())


def test_embedding_tables_are_marked_even_if_a_linear_layer_shares_them(tmp_path):
    model = nn.ModuleDict({"head": nn.Linear(4, 9), "words": nn.Embedding(9, 4), "conv": nn.Conv1d(4, 1, 3)})
    model.words.weight = model.head.weight
    model.positions = nn.Parameter(torch.zeros(1, 5, 4))

    coppice.save(model, tmp_path / "net.npz")

    assert {key for key in np.load(tmp_path / "net.npz") if ":" in key} == {
        "embedding:head.weight", "embedding:positions"}
