"""Exports a module to ONNX: for use, or as the bare graph with which a run cuts whole channels."""

import contextlib
import importlib.util
import inspect
import io
import re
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
    if not isinstance(model, nn.Module) or isinstance(model, torch.jit.ScriptModule):
        raise Refused(f"This needs an ordinary torch.nn.Module, not a {type(model).__name__}.")
    return unwrapped(copied(model))


def unwrapped(model: nn.Module) -> nn.Module:
    if isinstance(model, nn.DataParallel) or hasattr(model, "_orig_mod"):
        return unwrapped(next(model.children()))
    for name, child in model.named_children():
        setattr(model, name, unwrapped(child))
    return model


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
    inputs = made_up(example)
    with torch.device("cpu"), torch.autocast("cpu", enabled=False), warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        try:
            computed(own.cpu().eval(), inputs)
        except Refused as e:
            raise Refused(f"{e} It got inputs of {list(inputs.shape)}; example= sets their shape.") from None
        try:
            return export(
                own, (inputs,), do_constant_folding=folds, input_names=["input"], output_names=["output"],
                dynamic_axes={"input": {0: "batch"}, "output": {0: "batch"}})
        except RuntimeError as e:
            why = re.split(r"\n| Please feel free| \[Caused by", str(e))[0]
            raise Refused(f"PyTorch cannot export {culprit(own, inputs)}: {why}") from e


def export(module: nn.Module, inputs: tuple[Any, ...], **options: Any) -> bytes:
    # The older exporter needs no onnxscript, is quicker, and names each node after its layer.
    if "dynamo" in inspect.signature(torch.onnx.export).parameters:
        options["dynamo"] = False
    file: Any = io.BytesIO()
    torch.onnx.export(module, inputs, file, opset_version=17, **options)
    return bytes(file.getvalue())


def culprit(model: nn.Module, inputs: torch.Tensor) -> str:
    """The innermost layer that cannot be exported alone. The exporter's errors name none."""
    names, calls = {layer: name for name, layer in model.named_modules() if name}, []
    with contextlib.ExitStack() as hooks:
        for layer in names:
            hooks.enter_context(layer.register_forward_hook(lambda own, given, _: calls.append((own, given))))
        with torch.no_grad():
            model(inputs)
    for layer, given in calls:
        try:
            export(layer, given)
        except (RuntimeError, TypeError):
            return f"layer {names[layer]}"
    return "your module"


def graph_of(model: nn.Module, example: Any) -> bytes:
    """The graph becomes public, so it comes from a copy in which all tensors are made up."""
    own = plain_copy(model)
    for name, layer in own.named_modules():
        if isinstance(layer, WEIGHTED) and not isinstance(layer.weight, nn.Parameter):
            raise Refused(f"Layer {name} computes its weight, as weight_norm does, so it cannot lose channels.")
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
    network = Network(own)
    return without_values(content, network.tensors.keys() - network.unknown_buffers())


def without_values(content: bytes, weights: set[str]) -> bytes:
    """Drops the weights. Constants of the code become 1, because a script may have computed them from its data. Only
    single numbers after the first layer stay, because they describe activations."""
    import onnx

    model = onnx.load_from_string(content)
    late, early = set(weights), set()
    for node in model.graph.node:
        if late.intersection(node.input):
            late.update(node.output)
        else:
            early.update(node.input)
    constants = [(tensor.name, tensor) for tensor in model.graph.initializer]
    constants += [(node.output[0], node.attribute[0].t) for node in model.graph.node if node.op_type == "Constant"]
    for name, tensor in constants:
        if name in weights:
            tensor.ClearField("raw_data")
        elif (values := onnx.numpy_helper.to_array(tensor)).dtype.kind == "f" and (name in early or values.size > 1):
            tensor.CopyFrom(onnx.numpy_helper.from_array((values != 0).astype(values.dtype), tensor.name))
    return bytes(model.SerializeToString())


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
