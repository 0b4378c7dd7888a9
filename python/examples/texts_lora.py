"""Three partners fine-tune a pretrained language model to classify texts, with Transformers' Trainer and PEFT.

Only the LoRA adapters and the new head are sent. For a real coalition, call coppice.join with your invitation, as in
docs/pytorch.md. All partners must then use the same list of labels.

pip install transformers peft datasets accelerate
python texts_lora.py                 learns which of four of Python's packages a docstring comes from
python texts_lora.py tickets.csv     learns your own file, with the columns text and label
"""
import ast
import secrets
import sys
import sysconfig
import tempfile
from pathlib import Path

import torch
from datasets import Dataset
from peft import LoraConfig, get_peft_model
from transformers import AutoModelForSequenceClassification, AutoTokenizer, PrinterCallback, Trainer, TrainingArguments

import coppice

NAME = "sentence-transformers/all-MiniLM-L6-v2"


def docstrings():
    """Real texts that need no download."""
    for package in ("asyncio", "email", "logging", "unittest"):
        for file in sorted(Path(sysconfig.get_path("stdlib"), package).glob("*.py")):
            for node in ast.walk(ast.parse(file.read_bytes())):
                if isinstance(node, (ast.ClassDef, ast.FunctionDef)) and (text := ast.get_docstring(node)):
                    yield {"text": text.splitlines()[0], "label": package}


def train(model, data):
    """One epoch. A Trainer that has reached its end trains no more, so each round has a new one."""
    with tempfile.TemporaryDirectory() as unused:
        arguments = TrainingArguments(
            unused, num_train_epochs=1, per_device_train_batch_size=16, learning_rate=0.003,
            lr_scheduler_type="constant", save_strategy="no", disable_tqdm=True, dataloader_pin_memory=False,
            seed=secrets.randbits(31))  # otherwise all rounds would have the same batches
        trainer = Trainer(model, arguments, train_dataset=data, processing_class=tokeniser)
        trainer.remove_callback(PrinterCallback)
        return trainer.train().training_loss


def test(model):
    right = 0
    for batch in texts["test"].iter(64):
        inputs = tokeniser(batch["text"], truncation=True, max_length=128, padding=True, return_tensors="pt")
        right += (model(**inputs.to(model.device)).logits.argmax(1).cpu() == torch.tensor(batch["label"])).sum()
    return {"accuracy": right / len(texts["test"])}


tokeniser = AutoTokenizer.from_pretrained(NAME)
texts = Dataset.from_csv(sys.argv[1]) if sys.argv[1:] else Dataset.from_list(list(docstrings()))
texts = texts.class_encode_column("label").train_test_split(0.2, seed=0)
texts = texts.map(lambda batch: tokeniser(batch["text"], truncation=True, max_length=128), batched=True)

labels = dict(enumerate(texts["train"].features["label"].names))
model = AutoModelForSequenceClassification.from_pretrained(NAME, id2label=labels, dtype=torch.float32)
model = get_peft_model(model, LoraConfig(task_type="SEQ_CLS", r=8, lora_alpha=16, target_modules=["query", "value"]))

coppice.simulate(model=model, data=texts["train"], train=train, test=test, rounds=5)

model.save_pretrained("coppice-data/texts-adapters")
print("The adapters and the head are in coppice-data/texts-adapters.")
