"""The coppice command that pip installs. It hands over to the launcher, which finds or offers a JDK."""

import os
import signal
import sys
from pathlib import Path

from coppice._pipe.child import launcher


def main() -> None:
    command = str(launcher())
    if Path(sys.argv[0]).name == "coppice":
        os.environ["COPPICE_TYPED"] = sys.argv[0]
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores it, and the launcher would inherit that
    os.execv(command, [command, *sys.argv[1:]])


if __name__ == "__main__":
    main()
