"""Differential privacy for single records: what noise guarantees, and a partner's budget over all runs.

docs/privacy-protocol.md describes both. 'coppice join' shares the files.
"""

import math
import re
from collections.abc import Callable, Container
from pathlib import Path
from typing import NamedTuple

from coppice.partner import write_secret
from coppice.records import Record, digest, integer, octets
from coppice.refused import Refused
from coppice.run import Run

DELTA = 1e-5
RESERVED = "reserved"
HEAD = "# Run, definition, keepers' keys, mu squared per round, rounds. Never delete a line.\n"

Lines = dict[tuple[str, str, str], tuple[float, int]]


def delta_of(mu: float, epsilon: float) -> float:
    """Balle and Wang (2018). The cap avoids an overflow, and only makes delta larger."""
    first, second = (math.erfc((epsilon / mu + sign * mu / 2) / math.sqrt(2)) / 2 for sign in (-1, 1))
    return first - math.exp(min(epsilon, 700)) * second


def least(holds: Callable[[float], bool]) -> float:
    low, high = 0.0, 2.0**20
    for _ in range(80):
        middle = (low + high) / 2
        low, high = (low, middle) if holds(middle) else (middle, high)
    return high


def cost_of(epsilon: float) -> float:
    """The square of mu that an epsilon allows. These add up over rounds and runs."""
    return least(lambda mu: delta_of(mu, epsilon) > DELTA)**2


def epsilon_of(cost: float, delta: float = DELTA) -> float:
    return least(lambda epsilon: delta_of(math.sqrt(cost), epsilon) <= delta) if cost else 0


def cost_of_round(run: Record) -> float:
    return cost_of(run["privacy"]["epsilon"]) / int(run["rounds"])


def promise(run: Run) -> str:
    epsilon = run.definition["privacy"]["epsilon"]
    right = math.ceil(50 * math.erfc(-math.sqrt(cost_of(epsilon) / 8)))
    return (
        f"Run {run.id} has differential privacy. Single records are protected (epsilon {epsilon:g}, delta 1e-5)."
        f" Was a record used? An attacker who knows all other data guesses right at most {right} % of the time."
        " Chance is 50 %. The privacy unit is one sample, so a person with several is protected less."
        " Not covered: other runs on the same records, and what the first weights know.")


class Limit(NamedTuple):
    """What an owner allows."""

    epsilon: float  # of all runs with differential privacy together
    always: bool  # stay away from runs without differential privacy

    @staticmethod
    def parse(text: str) -> "Limit":
        number = re.sub(r"always\s*$", "", text).strip()
        if not re.fullmatch(r"|none|(?=.*[1-9])[0-9]{1,3}(\.[0-9]+)?", number):
            raise Refused(
                f"'{text}' is no limit for epsilon; write a number such as 8, or none, or '8 always'.", "BUDGET")
        return Limit(math.inf if number == "none" else float(number or 8), "always" in text)


class Budget:
    """Counts what runs reveal, and believes nobody.

    Spent rounds are counted by the keepers' keys: with the same keys, an honest keeper publishes one sum per round. An
    operator who plays a definition again gets new keys, and pays again.
    """

    def __init__(self, directory: Path) -> None:
        self.path = directory / "budget.txt"
        self.limit_path = directory / "max-epsilon"

    def limit(self) -> Limit | None:
        """None until the owner has answered."""
        return next((Limit.parse(line) for line in lines_of(self.limit_path)), None)

    def remember(self, limit: str) -> None:
        Limit.parse(limit)
        write_secret(self.limit_path, f"{limit.strip() or 8}\n".encode())

    def reserve(self, run: Run, finished: Container[str]) -> None:
        """Reserves a whole run, so that it cannot get stuck half-way. Finished runs give back their unused rounds."""
        if run.has_differential_privacy:
            lines = {key: line for key, line in self._read().items() if key[2] != RESERVED or key[0] not in finished}
            lines.setdefault((run.id, run.digest.hex(), RESERVED), (cost_of_round(run.definition), run.last_round + 1))
            self._write(run, lines)
        elif (limit := self.limit()) and limit.always:
            raise Refused(f"Run {run.id} has no privacy.epsilon, and you want noise in every run.", "BUDGET")

    def spend(self, run: Run, keepers: dict[str, Record], number: int) -> None:
        """Counts a round and all before it. Returns when that is on the disk."""
        if not 0 <= number <= run.last_round:
            raise Refused(f"Run {run.id} asks for round {number}, which its definition does not have.")
        keys = [octets(keepers[name]["x25519"]) for name in run.definition["privacy"]["keepers"]]
        own = run.id, run.digest.hex(), digest("Keepers", integer(len(keys)), *keys).hex()
        lines, cost = self._read(), cost_of_round(run.definition)
        spent = max(number + 1, lines.get(own, (cost, 0))[1])
        self._write(run, lines | {own: (cost, spent), (*own[:2], RESERVED): (cost, run.last_round + 1 - spent)})

    def _read(self) -> Lines:
        lines = {}
        for line in lines_of(self.path):
            if not re.fullmatch(r"(\S+ ){3}[0-9]+(\.[0-9]+)?([eE]-[0-9]+)? [0-9]{1,10}", line):
                raise Refused(
                    f"{self.path} is damaged, so nobody knows what is spent; repair the line '{line}'.", "BUDGET")
            run, definition, keepers, cost, rounds = line.split()
            lines[run, definition, keepers] = float(cost), int(rounds)
        return lines

    def _write(self, run: Run, lines: Lines) -> None:
        limit = self.limit()
        if not limit:
            raise Refused(f"Run {run.id} waits: you have not set a limit for epsilon.", "UNANSWERED")
        total = epsilon_of(sum(cost * rounds for cost, rounds in lines.values()))
        if total > limit.epsilon * (1 + 1e-9):
            others = ", ".join(dict.fromkeys(key[0] for key in lines if key != (run.id, run.digest.hex(), RESERVED)))
            together = f". Together with {others} that is {math.ceil(total * 10) / 10:g}" if others else ""
            raise Refused(
                f"Run {run.id} needs epsilon {run.definition['privacy']['epsilon']:g}{together}, and you allow"
                f" {limit.epsilon:g} (max_epsilon).", "BUDGET")
        text = "".join(f"{' '.join(key)} {cost!r} {rounds}\n" for key, (cost, rounds) in lines.items())
        write_secret(self.path, (HEAD + text).encode())


def lines_of(path: Path) -> list[str]:
    lines = path.read_text(errors="replace").splitlines() if path.exists() else []
    return [line for line in lines if line.strip() and not line.startswith("#")]
