"""Asks a partner what only people can know."""

import base64
import contextlib
import hashlib
import importlib.resources
import inspect
import os
import select
import sys
import threading
from collections.abc import Callable

from coppice.noise import Budget
from coppice.partner import write_secret
from coppice.refused import Refused
from coppice.sets import Keys, Sets

LIMIT_QUESTION = """
A run has differential privacy: noise protects single records. Such runs need no further
question, even with fewer partners or other weights. Comparing them can still show what your
data add on average. Add the word 'always' to stay away from all other runs.
How much may all such runs together reveal about one record? 1: very little, 8: usual, none: no limit  [8] """

KEEPERS_QUESTION = """
A run has no keeper of yours. Its keepers are {}.
  trust  Your updates stay secret if one of them is honest. Together they can read your
         updates, and leave out the noise of differential privacy.
  sums   Without noise, each sum has all partners. With noise, some may be away.
         Comparing such sums can show what your data add on average.
  when   In all runs that have these keepers, with the keys that you have compared.
Do you rely on these keepers?"""


class Questions:
    """The first start waits for its answers. Later questions have a thread of their own, so runs continue."""

    def __init__(self, name: str, sets: Sets) -> None:
        self.name = name
        self.sets = sets
        self.directory = sets.directory
        self.needed: list[Keys] = []
        self.asked: list[Keys] = []  # since the start
        self.needed_keepers: list[Keys] = []
        self.asked_keepers: list[Keys] = []
        self.needs_limit = self.has_asked_limit = False
        self.asking = threading.Thread()

    def ask_first(self, await_partners: Callable[[], Keys]) -> None:
        """Asks what the partner agrees to, once."""
        partners = {} if (self.directory / "consent").exists() else await_partners()
        if not self.sets.knows(partners):
            print(self._words(partners))
            if not is_yes("Did you hear the same words from everybody?"):
                raise Refused(
                    "Then somebody may be listening, or pretend to be a partner: tell the operator. Nothing was sent.")
            self.sets.remember("known", partners)
        self._agree("consent", f"""
What you agree to:
  who    {", ".join(partners)} train one model together.
  what   In each round, this machine trains the model on your data. It sends the change of
         the model, hidden under random numbers. Only the sum of all changes can be read.
  data   Your data never leave this machine.
  when   In the private runs of these partners, while your script runs.
  risk   If you join later than others, or leave, sums with and without you can be compared.
         That shows what your data add on average, such as the share of each class.
""", "Do you agree?", "Without your consent, nothing happens.")
        if partners:
            self.sets.remember("yes", partners)
        self._agree("any-network", """
The operator brings the initial weights of your network. Somebody who crafts such weights
could make a sum show single samples.
""", "Do you trust the operator with that?", "Then you cannot take part with a network of your own.")

    def _agree(self, name: str, what: str, question: str, otherwise: str) -> None:
        path = self.directory / name
        if not path.exists():
            print(what)
            write_secret(path, b"yes\n" if is_yes(question) else b"no\n")
        if not path.read_text().startswith("yes"):
            raise Refused(f"{otherwise} To be asked again, delete {path}.")

    def _words(self, partners: Keys) -> str:
        """People compare keys, because the operator could invent partners."""
        told = "\nCall the other partners. Each one reads out the words next to its own name:\n\n"
        for name, key in sorted(partners.items()):
            own = "   <- you read these" if name == self.name else ""
            told += f"  {name.ljust(max(map(len, partners)))}  {key_words(name, key)}{own}\n"
        if former := self.sets.former(partners):  # a newcomer's 'coppice join' asks for them
            told += "\nThese have left. Read out their words, too:\n\n"
            told += "".join(f"  {name}  {key_words(name, key)}\n" for name, key in former)
        return told

    def need(self, needed: list[Keys], needs_limit: bool = False) -> None:
        """Asks about the next of these sets, and returns at once. A question about another set is withdrawn."""
        self.needed, self.needs_limit = needed, needs_limit
        due = [partners for partners in needed if partners not in self.asked and self.sets.absence(partners)]
        if due and not self.asking.is_alive():
            self.asking = threading.Thread(target=self._ask, args=[due[0]], name="coppice-question", daemon=True)
            self.asking.start()
        elif needs_limit and not self.has_asked_limit and not self.asking.is_alive():
            self.asking = threading.Thread(target=self._ask_limit, name="coppice-question", daemon=True)
            self.asking.start()

    def need_keepers(self, needed: list[Keys]) -> None:
        """As need, for keepers of other partners."""
        self.needed_keepers = needed
        due = [keepers for keepers in needed if keepers not in self.asked_keepers and self.sets.distrust(keepers)]
        if due and not self.asking.is_alive():
            self.asking = threading.Thread(target=self._ask_keepers, args=due[:1], name="coppice-question", daemon=True)
            self.asking.start()

    def _ask_keepers(self, keepers: Keys) -> None:
        discard_typed()
        try:
            question = KEEPERS_QUESTION.format(", ".join(keepers))
            self.sets.rely(is_yes(question, lambda: keepers in self.needed_keepers), keepers)
        except TimeoutError:
            print("\nThis question needs no answer here any more.", flush=True)
            return
        except Refused:
            print("\nThe question is kept: to answer it, run this script or 'coppice join' in a terminal.", flush=True)
        self.asked_keepers.append(keepers)

    def _ask_limit(self) -> None:
        """After an answer that is no limit, the next call of need asks again."""
        discard_typed()
        budget = Budget(self.directory)
        try:
            if not budget.limit():  # the last answer may have come since the look at the runs
                budget.remember(read_line(LIMIT_QUESTION, lambda: self.needs_limit).strip().lower())
        except Refused as e:
            print(e, flush=True)
        except TimeoutError:
            print("\nThis question needs no answer here any more.", flush=True)
        except (EOFError, RuntimeError):
            self.has_asked_limit = True
            print("\nThe question is kept: run 'coppice join' in a terminal, or give max_epsilon=.", flush=True)

    def _ask(self, partners: Keys) -> None:
        before, names = self.sets.absence(partners), ", ".join(sorted(partners))
        question = f"\nA new set of partners: {names}.\n"
        for shown in filter(None, self.sets.shown_by(partners)):
            question += f"Comparing its sums with earlier ones shows what the data of {shown} add.\n"
        if back := self.sets.retired(partners):
            question += (
                f"These keys were withdrawn, and are back: {', '.join(back)}. A restored backup does that, too.\n"
                "Call these partners. Agree only if they have joined again, and have never lost that key.\n")
        if self.sets.knows(partners):
            question += "Do you agree to train with this set?"
        else:
            question += self._words(partners)
            question += "\nDid you hear the same words, and do you agree to train with this set?"
        discard_typed()
        try:
            agrees = is_yes(question, lambda: partners in self.needed and self.sets.absence(partners) == before)
            self.sets.remember("yes" if agrees else "no", partners)
        except TimeoutError:
            print("\nThis question needs no answer here any more.", flush=True)
            if self.sets.absence(partners) == before:
                return
        except Refused:
            print("\nThe question is kept: to answer it, run this script or 'coppice join' in a terminal.", flush=True)
        if self.sets.absence(partners):  # after a yes, a departure makes it a new question
            self.asked.append(partners)

    def close(self) -> None:
        """Leaves the terminal to the script."""
        self.needed, self.needed_keepers, self.needs_limit = [], [], False
        if self.asking.is_alive():
            self.asking.join()


def key_words(partner: str, key: bytes) -> str:
    """Five words for a public key, to compare by phone. The hash is slow, so nobody can search for such a key."""
    words = importlib.resources.files("coppice").joinpath("words.txt").read_text().splitlines()
    hashed = hashlib.pbkdf2_hmac(
        "sha256", base64.b64encode(key), f"Coppice words for {partner}".encode(), 200_000, 8)
    bits = int.from_bytes(hashed, "big")
    return " ".join(words[bits >> 10 * word & 1023] for word in range(5))


def is_yes(question: str, is_needed: Callable[[], bool] = lambda: True) -> bool:
    """Raises TimeoutError as soon as the answer is no longer needed."""
    try:
        return read_line(question + " [y/N] ", is_needed).strip().lower().startswith("y")
    except (EOFError, RuntimeError):  # the second one is from notebooks that run without a person
        raise Refused(
            "This question needs an answer: run this in a terminal or an open notebook once. Later starts remember"
            " it.") from None


def discard_typed() -> None:
    """What was typed days before a question is no answer."""
    if sys.platform != "win32":
        import termios
        with contextlib.suppress(OSError):
            if os.tcgetpgrp(0) == os.getpgrp():
                termios.tcflush(0, termios.TCIFLUSH)


def read_line(prompt: str, is_needed: Callable[[], bool]) -> str:
    """As input(), which cannot be withdrawn. Notebooks and Windows have no other way."""
    if sys.platform == "win32" or not inspect.isbuiltin(input) or sys.stdin is not sys.__stdin__ or not sys.stdin:
        return input(prompt)
    print(prompt, end="", flush=True)
    line, terminal = b"", sys.stdin.fileno()
    with contextlib.suppress(OSError):  # only a terminal has jobs
        if os.tcgetpgrp(terminal) != os.getpgrp():
            raise EOFError  # the shell would suspend a background job that reads
    while is_needed():
        if select.select([terminal], [], [], 0.2)[0]:
            try:
                byte = os.read(terminal, 1)
            except OSError:  # as under nohup
                byte = b""
            line += byte
            if not line:
                raise EOFError
            if byte in (b"", b"\n"):
                return line.decode(errors="replace")
    raise TimeoutError
