"""The errors of this package."""

import sys
from types import TracebackType


class Refused(Exception):  # noqa: N818  it is no fault of the script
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

    They are no better than guessing, another partner's updates may have ruined them, or a withdrawal has interrupted
    their training. You can still take part in further runs, so a loop over several runs should catch it.
    """


def _show_uncaught(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    if isinstance(error, Refused):
        print(error, file=sys.stderr)
    else:
        _earlier_hook(kind, error, trace)


_earlier_hook, sys.excepthook = sys.excepthook, _show_uncaught
