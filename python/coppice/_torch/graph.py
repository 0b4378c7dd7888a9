"""Exports a module to ONNX: for use, or as the bare graph with which a run cuts whole channels."""

import importlib.util
import inspect
import io
import warnings
from pathlib import Path
from typing import Any

import torch
from torch import nn

from coppice._pipe.bridge import floats
from coppice._pipe.child import Child
from coppice._torch.compact import WEIGHTED, computed, without_cut_units
from coppice._torch.network import Network, copied
from coppice.refused import Refused


def plain_copy(model: nn.Module) -> nn.Module:
    """A copy without the wrappers of torch.compile and DataParallel."""
    model = getattr(model, "_orig_mod", model)
    return plain_copy(model.module) if isinstance(model, nn.DataParallel) else copied(model)


def made_up(example: Any) -> torch.Tensor:
    """Two inputs like those of the example. Only its shape and type are read."""
    if not isinstance(example, torch.Tensor) or example.dim() < 2:
        raise Refused("example= must be a batch of inputs as your module takes it, such as torch.zeros(1, 3, 32, 32).")
    values = torch.randn(2, *example.shape[1:], generator=torch.Generator().manual_seed(0), device="cpu")
    return values.to(example.dtype) if example.is_floating_point() else torch.zeros_like(values, dtype=example.dtype)


def exported(own: nn.Module, example: Any, *, folds: bool) -> bytes:
    """Changes the module, so give it a copy. The batch may have any size."""
    if not importlib.util.find_spec("onnx"):
        raise Refused("PyTorch's exporter needs the package onnx: pip install onnx.")
    inputs, file = made_up(example), io.BytesIO()
    # The older exporter needs no onnxscript, takes a tenth of the time, and names each node after its layer.
    older: Any = {"dynamo": False} if "dynamo" in inspect.signature(torch.onnx.export).parameters else {}
    with torch.device("cpu"), torch.autocast("cpu", enabled=False), warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        try:
            computed(own.cpu().eval(), inputs)
        except Refused as e:
            raise Refused(f"{e} It got inputs of {list(inputs.shape)}; example= sets their shape.") from None
        try:
            torch.onnx.export(
                own, (inputs,), file, do_constant_folding=folds, opset_version=17,  # type: ignore[arg-type]
                input_names=["input"], output_names=["output"],
                dynamic_axes={"input": {0: "batch"}, "output": {0: "batch"}}, **older)
        except RuntimeError as e:
            raise Refused(f"PyTorch cannot export your module: {str(e).splitlines()[0]}") from e
    return file.getvalue()


def graph_of(model: nn.Module, example: Any) -> bytes:
    """The graph becomes public, so it comes from a copy in which all tensors are made up."""
    own = plain_copy(model)
    for name, layer in own.named_modules():
        if isinstance(layer, WEIGHTED) and not layer.weight.requires_grad:
            raise Refused(
                f"Layer {name} is frozen, so it is not sent, and cannot lose channels. Unfreeze it, or leave out"
                " the size limit.")
    for number, layer in enumerate(own.modules()):
        tensors = [*layer.parameters(recurse=False), *layer.buffers(recurse=False), *vars(layer).values()]
        for place, value in enumerate(one for one in tensors if isinstance(one, torch.Tensor)):
            # Each gets another value, because the exporter would merge equal ones.
            value.data = torch.full_like(value, 1 + number + place / 100 if value.is_floating_point() else 0)
    content = exported(own, example, folds=False)
    import onnx

    graph, network = onnx.load_from_string(content), Network(own)
    for tensor in graph.graph.initializer:
        if tensor.name in network.tensors.keys() - network.unknown_buffers():
            tensor.ClearField("raw_data")
    return bytes(graph.SerializeToString())


def try_deepest_cut(model: nn.Module, example: Any, file: Path) -> None:
    """Refuses a module that could not shrink after a run. The file has its weights and graph."""
    with Child("cut", file=file) as child:
        (fields, (active,)), = child.messages()
    network = Network(plain_copy(model).cpu())
    network.load(network.vector() * floats(active))
    try:
        without_cut_units(network.model, network.split(torch.from_numpy(floats(active) != 0)), made_up(example))
    except Refused as e:
        raise Refused(f"Your module cannot lose channels. {e}") from None
    print(f"Your whole module needs {fields['macs']:,} multiplications per answer.", flush=True)
