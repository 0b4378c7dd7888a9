"""The callback that gets each round's figures."""

import threading
from types import SimpleNamespace

from coppice._tracking import Tracker, is_tested_by_operator, is_tested_by_partner


def close(tracker, *numbers, **fields):
    rounds = [
        ({"type": "round", "run": "r", "round": number, "isEvaluated": True, "density": 1, "partners": 3, "seconds": 2,
          **fields}, []) for number in numbers]
    assert not list(tracker.others(SimpleNamespace(messages=lambda: rounds)))


def test_a_slow_and_failing_callback_holds_nothing_up_and_misses_no_round(capsys):
    released, seen = threading.Event(), []

    def on_round(closed):
        assert released.wait(60)
        seen.append(closed.number)
        raise SystemExit

    with Tracker(on_round) as tracker:
        close(tracker, 0, 1, 2)
        assert not seen
        released.set()
    assert seen == [0, 1, 2] and capsys.readouterr().out.count("has failed") == 1


def test_a_round_waits_for_the_scripts_test_in_any_order():
    seen = []
    with Tracker(seen.append, is_tested_by_operator) as tracker:
        close(tracker, 0)
        tracker.note_scores("r", 0, {"dice": 0.5, "density": 7})
        tracker.note_scores("r", 1, {"dice": 0.6})
        close(tracker, 1, 2, test={"loss": 0.1, "accuracy": 0.9, "answers": None})
    assert [closed.figures.get("dice") for closed in seen] == [0.5, 0.6, None]
    assert seen[0].figures == {"density": 1, "partners": 3, "seconds": 2, "dice": 0.5, "test_density": 7}
    assert seen[2].figures["accuracy"] == 0.9


def test_a_partners_round_waits_only_if_its_model_will_be_tested():
    with Tracker(print, is_tested_by_partner) as tracker:
        close(tracker, 0, 1, 2, 3, 4, every=5, isLast=False)
        assert [closed["round"] for closed in tracker.closed["r"]] == [4]
        tracker.note_scores("r", 4, {})
        close(tracker, 5, every=5, isLast=True)
        assert [closed["round"] for closed in tracker.closed["r"]] == [5]
