"""The errors of this package."""

import builtins
from typing import TYPE_CHECKING

if TYPE_CHECKING or not hasattr(builtins, "get_ipython"):  # noqa: SIM108  mypy needs the statement
    Ending = SystemExit
else:
    Ending = BaseException  # notebooks show a warning about SystemExit


class Refused(Ending):
    """Taking part is not possible. The message says why, and what to do.

    A script that does not catch it ends with this sentence instead of a stack trace.
    """

    def __init__(self, sentence: str, reason: str = "DATA") -> None:
        """The reason is all that the operator learns: a word of AbsenceReason."""
        super().__init__(sentence)
        self.reason = reason

    def _render_traceback_(self) -> list[str]:
        """What notebooks show."""
        return [str(self)]


class SuspectModel(Refused):
    """The run has ended, but you do not get its weights.

    Another partner's updates may have ruined them, or a withdrawal has interrupted their training.
    You can still take part in further runs, so a loop over several runs should catch it.
    """
