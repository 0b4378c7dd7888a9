"""Gives each record random numbers of its own.

With one stream for all, a further record would shift the dropout and augmentation of all later ones. In a seeded
script, an attacker could compute that shift, and it is far larger than the noise.
"""

import gc
import hmac
import random
import secrets
from collections.abc import Iterator
from types import CodeType, FunctionType, ModuleType
from typing import Any

import numpy as np
import torch

SECRET = secrets.token_bytes(32)
GENERATORS = (torch.Generator, np.random.Generator, np.random.RandomState, random.Random)


class Randomness:
    """The global generators of PyTorch, NumPy and Python, and those that some objects of a script can reach."""

    def __init__(self, *objects: Any) -> None:
        self.generators = [torch.default_generator, np.random, random, *generators(list(objects))]

    def seed(self, number: int, record: bytes) -> None:
        """Seeds all of them for a round and the content of a record."""
        seeds = random.Random(hmac.digest(SECRET, b"%d %b" % (number, record), "sha256"))
        for generator in self.generators:
            reseed(generator, seeds.randbytes(32))


def reseed(generator: Any, seed: bytes) -> None:
    words = np.frombuffer(seed, np.uint32)
    if isinstance(generator, torch.Generator):
        seeded: Any = torch if generator is torch.default_generator else generator  # torch also seeds the GPUs
        seeded.manual_seed(int.from_bytes(seed[:7], "big"))
    elif isinstance(generator, np.random.Generator):
        generator.bit_generator.state = type(generator.bit_generator)(words).state
    else:
        generator.seed(seed if hasattr(generator, "randbytes") else words)


def drawn(generator: Any) -> bytes:
    """The next 32 random bytes of any kind of generator."""
    if isinstance(generator, torch.Generator):
        return bytes(torch.randint(256, (32,), generator=generator, device=generator.device).tolist())
    return bytes(generator.randbytes(32) if hasattr(generator, "randbytes") else generator.bytes(32))


def generators(pending: list[Any]) -> Iterator[Any]:
    """Follows attributes, methods, closures, and the global variables that functions name."""
    seen = {}  # keeps the objects, so that no id is used twice
    while pending:
        found = pending.pop()
        kind = type(found)  # isinstance would wake lazy proxies
        if id(found) in seen or issubclass(kind, (ModuleType, torch.Tensor, str, int, float)):
            continue
        seen[id(found)] = found
        if issubclass(kind, GENERATORS):
            yield found
        elif kind is not FunctionType:
            pending += gc.get_referents(found)
        else:
            pending += [found.__closure__, found.__defaults__, found.__kwdefaults__]
            if found.__globals__.get("__name__", "").split(".")[0] not in ("torch", "numpy"):
                pending += named_globals(found.__code__, found.__globals__)


def named_globals(code: CodeType, variables: dict[str, Any]) -> Iterator[Any]:
    for value in map(variables.get, code.co_names):
        yield from map(vars(value).get, code.co_names) if type(value) is ModuleType else [value]
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from named_globals(inner, variables)
