"""Writes networks to files, and makes them smaller after a run has cut their channels."""

import operator
import os
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from coppice._flower.app import as_numpy
from coppice._trainer import Arrays
from coppice.refused import Refused

if TYPE_CHECKING:
    import torch

NEEDS_EXAMPLE = "max_macs= needs the shape of your inputs: add a batch, as in example=torch.zeros(1, 3, 32, 32)."


def save(
        model: "torch.nn.Module | Mapping[str, Any] | Arrays", file: str | os.PathLike[str],
        example: "torch.Tensor | None" = None) -> None:
    """Writes the weights of a network, such as net.npz, or a whole module, such as net.onnx.

    The operator defines a run with an .npz file. It is compressed, so the zeros of a pruned network take little space.
    Of frozen tensors, only names and digests are written. With them, partners check that they hold the same values.

    Args:
        model: A module, a state_dict, or a list of arrays. Only a module shows its embedding tables, which are then
            never pruned. A client of Flower has its arrays in get_parameters({}); for a ClientApp, give its state_dict
            or ArrayRecord.
        file: The name must end with .npz or .onnx.
        example: A batch of inputs, of which only the shape is used. An .onnx file needs it. An .npz file then also
            gets the module's graph, which 'coppice run start --max-macs' needs.

    Raises:
        Refused: For any other kind of model or file, or if an .npz file gets a module that cannot lose channels.
        OSError: If the file cannot be written.
    """
    is_onnx = os.fspath(file).endswith(".onnx")
    if not is_onnx and not os.fspath(file).endswith(".npz"):  # NumPy would silently add that ending
        raise Refused(f"coppice.save writes NumPy's format or ONNX, so the name {file} must end with .npz or .onnx.")
    if isinstance(model, (list, Mapping)) and (is_onnx or example is not None):
        raise Refused("An .onnx file or a graph needs the torch.nn.Module, and not only its weights.")
    if isinstance(model, list):
        np.savez_compressed(file, *(np.asarray(array, np.float32) for array in model))
    elif isinstance(model, Mapping):
        named: dict[str, Any] = {
            f"arr_{name}" if name.isdigit() else name: as_numpy(value).astype(np.float32)
            for name, value in model.items()}
        np.savez_compressed(file, **named)
    elif not hasattr(model, "state_dict"):
        raise Refused(f"A {type(model).__name__} is not a torch.nn.Module: give its weights as a list of arrays.")
    elif is_onnx:
        from coppice._torch.graph import exported, plain_copy

        Path(file).write_bytes(exported(plain_copy(model), example, folds=True))
    else:
        np.savez_compressed(file, **arrays_of(model, example))


def arrays_of(model: "torch.nn.Module", example: "torch.Tensor | None") -> dict[str, Any]:
    """The arrays of a module's file, as WeightsFile.java reads them."""
    from coppice._torch.graph import graph_of, try_deepest_cut
    from coppice._torch.network import Network, check_in_memory

    check_in_memory(model)
    network = Network(model)
    vector = network.vector()
    arrays: dict[str, Any] = {
        name: vector[network.slices[name]].reshape(shape) for name, shape in network.shapes().items()}
    for name, digest in network.digests().items():
        arrays[f"frozen:{name}"] = np.frombuffer(bytes.fromhex(digest), np.uint8)
    arrays |= {f"embedding:{name}": np.ones(1, np.uint8) for name in network.embeddings()}
    if example is not None:
        arrays["graph:"] = np.frombuffer(graph_of(model, example), np.uint8)
        with tempfile.TemporaryDirectory() as directory:
            np.savez(trial := Path(directory, "network.npz"), **arrays)
            try_deepest_cut(model, example, trial)
    return arrays


def compact(model: "torch.nn.Module", example: "torch.Tensor") -> "torch.nn.Module":
    """A copy of a module without the channels and neurons that a run with max_macs has removed. It computes the same.

    Args:
        model: The module with the run's weights. It stays as it is.
        example: A batch of inputs, of which only the shape is used.

    Raises:
        Refused: If the smaller module would not compute the same.
    """
    from coppice._torch.compact import without_cut_units
    from coppice._torch.graph import made_up, plain_copy

    own = plain_copy(model)
    active = {name: value != 0 for name, value in own.named_parameters()}
    small = without_cut_units(own, active, made_up(example)).model
    if all(kept.shape == whole.shape for kept, whole in zip(small.parameters(), own.parameters(), strict=True)):
        print("The module has lost no channel, so its copy is as large. Only a run with max_macs= removes channels.",
              flush=True)
    return small


def load_compact(model: "torch.nn.Module", state_dict: "Mapping[str, torch.Tensor]") -> "torch.nn.Module":
    """Loads a checkpoint of a module that coppice.compact has made. Returns a smaller copy of the model.

    Args:
        model: A module of the same class and arguments as the one that was trained, with any weights.
        state_dict: That of the smaller module.

    Raises:
        Refused: If the checkpoint is of another network.
    """
    from coppice._torch.compact import NORMS, WEIGHTED, resize
    from coppice._torch.graph import plain_copy

    if not isinstance(state_dict, Mapping):
        raise Refused(f"load_compact takes a state_dict, as from torch.load, not a {type(state_dict).__name__}.")
    saved = {name.replace("_orig_mod.", ""): value for name, value in state_dict.items()}
    small = plain_copy(model)
    try:
        for name, own in small.state_dict().items():
            shape = saved[name].shape
            if len(shape) != own.dim() or shape[2:] != own.shape[2:] or any(map(operator.gt, shape, own.shape)):
                raise Refused(f"The checkpoint is of another network: {name} is {list(shape)}, not {list(own.shape)}.")
        for name, layer in small.named_modules():
            if isinstance(layer, WEIGHTED + NORMS):
                resize(layer, {part: saved[f"{name}.{part}".lstrip(".")] for part in layer.state_dict()})
        small.load_state_dict(saved)
    except KeyError as e:
        raise Refused(f"The checkpoint is of another network: it has no tensor {e}.") from None
    except RuntimeError as e:
        raise Refused(f"The checkpoint is of another network: {str(e).splitlines()[1].strip()}") from None
    return small
