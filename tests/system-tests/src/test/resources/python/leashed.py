"""Runs a partner's script for a test, and ends with the test. It never sends its update of round HELD_ROUND."""

import os
import pathlib
import runpy
import sys
import threading
import time

import coppice._pipe.bridge


def end_with_the_test():
    test = os.getppid()
    while os.getppid() == test:
        time.sleep(0.5)
    os._exit(1)


def held(number, *rest):
    if number == int(os.environ.get("HELD_ROUND", "-1")):
        print("held", flush=True)
        threading.Event().wait()
    return work(number, *rest)


threading.Thread(target=end_with_the_test, daemon=True).start()
if "import torch" in pathlib.Path(sys.argv[1]).read_text():  # it takes seconds
    import torch

    torch.set_num_threads(1)  # several partners share the machine
    torch.manual_seed(1)  # for the initial weights
work, coppice._pipe.bridge.Work = coppice._pipe.bridge.Work, held
sys.argv = sys.argv[1:]
runpy.run_path(sys.argv[0], run_name="__main__")
