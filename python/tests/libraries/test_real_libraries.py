"""Rounds of loops that use Transformers, PEFT, TRL and Lightning. All models are tiny, and made here."""

import copy
from collections.abc import Callable
from pathlib import Path
from typing import Any

import accelerate
import datasets
import lightning
import numpy as np
import peft
import pytest
import tokenizers
import torch
import transformers
import trl
from test_own_loop import federate
from test_training import cross_entropy, network, samples
from torch.utils.data import DataLoader

import coppice
from coppice._torch.network import Network
from coppice._torch.own_loop import LoopTrainer
from coppice._trainer import ChangedError


@pytest.fixture(autouse=True)
def pretrained(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The folder base stands for a model on the hub."""
    monkeypatch.chdir(tmp_path)
    transformers.AutoModel.from_config(transformers.LlamaConfig(
        vocab_size=80, hidden_size=64, num_hidden_layers=1, num_attention_heads=2, intermediate_size=64, pad_token_id=0,
        tie_word_embeddings=True)).save_pretrained("base")


def base(**options: Any) -> Any:
    return transformers.AutoModelForCausalLM.from_pretrained("base", **options)


def lora(model: Any, task: str = "CAUSAL_LM") -> Any:
    return peft.get_peft_model(model, peft.LoraConfig(task_type=task, target_modules="all-linear"))


def counting() -> Any:
    rows = [list(range(start, start + 8)) for start in range(1, 61)]
    return datasets.Dataset.from_dict({"input_ids": rows, "labels": rows})


def arguments(kind: Any = transformers.TrainingArguments, **options: Any) -> Any:
    usual = {"num_train_epochs": 1, "learning_rate": 0.005, "use_cpu": True, "bf16": False, "save_strategy": "no"}
    return kind("out", **usual | options)


def with_trainer(model: Any, data: Any) -> None:
    transformers.Trainer(model, arguments(), train_dataset=data).train()


def with_sft(model: Any, data: Any, **options: Any) -> None:
    words = tokenizers.Tokenizer(tokenizers.models.WordLevel({"pad": 0, "end": 1}, "pad"))
    tokeniser = transformers.PreTrainedTokenizerFast(tokenizer_object=words, pad_token="pad", eos_token="end")
    trl.SFTTrainer(model, arguments(trl.SFTConfig), train_dataset=data, processing_class=tokeniser, **options).train()


def partner(model: Any, train: Callable[..., Any], data: Any = None) -> LoopTrainer:
    trainer = LoopTrainer(model, data or counting(), train, None, None)
    trainer.hashes(b"key")
    trainer.hide_rare_values(range(5, 60))
    return trainer


@pytest.mark.parametrize("train", [with_trainer, with_sft])
def test_trainers_take_the_data_that_they_get(train: Callable[..., Any]) -> None:
    assert federate(partner(lora(base()), train)).any()


@pytest.mark.parametrize("read", [
    list, lambda data: data["labels"], lambda data: list(DataLoader(data.with_format("torch"), 20)),
    lambda data: data[3], lambda data: data.map(dict), lambda data: datasets.concatenate_datasets([data, data])])
def test_any_use_of_a_data_set_counts_as_reading_it(read: Callable[..., Any]) -> None:
    def train(model: Any, data: Any) -> None:
        assert type(data).__mro__[1] is datasets.Dataset and len(data) == 55
        read(data)
        with_trainer(model, counting())

    federate(partner(base(), train), rounds=1)


def test_a_loop_that_only_measures_its_data_set_is_refused() -> None:
    with pytest.raises(coppice.Refused, match="has not read the data"):
        federate(partner(base(), lambda model, data: (len(data), data.column_names, with_trainer(model, counting()))))


def test_a_new_transform_restarts_the_round() -> None:
    trainer = partner(base(), with_trainer)
    federate(trainer, rounds=1)
    trainer.data.set_transform(lambda batch: {"input_ids": batch["input_ids"]})
    with pytest.raises(ChangedError):
        federate(trainer, rounds=1)


def test_a_resumed_checkpoint_is_refused() -> None:
    def train(model: Any, data: Any, round: int) -> None:
        options = arguments(num_train_epochs=round + 1, save_strategy="epoch")
        transformers.Trainer(model, options, train_dataset=data).train(round > 0)

    with pytest.raises(coppice.Refused, match="In round 1, .* your checkpoint"):
        federate(partner(lora(base()), train))


def test_the_best_epoch_of_the_round_may_be_reloaded() -> None:
    def train(model: Any, data: Any) -> None:
        options = arguments(
            num_train_epochs=2, save_strategy="epoch", eval_strategy="epoch", load_best_model_at_end=True,
            greater_is_better=True)  # so the first epoch wins
        transformers.Trainer(model, options, train_dataset=data, eval_dataset=data).train()

    assert federate(partner(base(), train)).any()


def test_a_kept_trainer_of_lightning_is_refused() -> None:
    class Module(lightning.LightningModule):
        def __init__(self) -> None:
            super().__init__()
            self.body = network()

        def training_step(self, batch: Any) -> torch.Tensor:
            return cross_entropy(self.body(batch[0]), batch[1])

        def configure_optimizers(self) -> torch.optim.Optimizer:
            return torch.optim.AdamW(self.parameters())

    def new() -> Any:
        return lightning.Trainer(max_epochs=1, accelerator="cpu", logger=False, enable_checkpointing=False)

    federate(partner(Module(), lambda model, data: new().fit(model, DataLoader(data, 20)), samples()))
    kept = new()
    with pytest.raises(coppice.Refused, match="in round 1, .* new Trainer"):
        federate(partner(Module(), lambda model, data: kept.fit(model, DataLoader(data, 20)), samples()))


def test_the_random_original_of_a_new_head_is_not_compared() -> None:
    first, second = (
        Network(lora(transformers.AutoModelForSequenceClassification.from_pretrained("base"), "SEQ_CLS"))
        for _ in range(2))
    assert first.digests() == second.digests() and not np.array_equal(first.vector(), second.vector())


@pytest.mark.parametrize("bits", ["load_in_4bit", "load_in_8bit"])
def test_only_the_adapters_of_a_quantised_model_are_sent(bits: str) -> None:
    quantised = base(quantization_config=transformers.BitsAndBytesConfig(**{bits: True}), device_map="cpu")
    trainer = partner(lora(peft.prepare_model_for_kbit_training(quantised, False)), with_trainer)
    assert all("lora_" in name for name in trainer.network.tensors) and federate(trainer).any()


def test_mistakes_get_advice_that_works() -> None:
    def merging(model: Any, data: Any, merged: Callable[..., Any] = lambda model: model) -> None:
        with_trainer(model, data)
        (model := merged(model)).merge_adapter()
        model.unmerge_adapter()

    offloaded = accelerate.dispatch_model(network(), {"0": "disk", "1": "cpu", "3": "cpu"}, offload_dir="disk")
    for model, train, data, advice in [
            (base(), lambda *given: with_sft(*given, peft_config=peft.LoraConfig()), None, "call get_peft_model"),
            (lora(base()), merging, None, "merge a copy"),
            (base(), with_trainer, datasets.DatasetDict(train=counting()), r'data\["train"\]'),
            (base(dtype=torch.bfloat16), with_trainer, None, r"model.float\(\)"),
            (offloaded, with_trainer, None, "device_map")]:
        with pytest.raises(coppice.Refused, match=advice):
            federate(partner(model, train, data))
    federate(partner(lora(base()), lambda model, data: merging(model, data, copy.deepcopy)))
