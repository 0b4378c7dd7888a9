"""What only people can know. PythonPartnersTest answers for them."""

import datetime
import os
import re
import types
from pathlib import Path

import pytest
from conftest import read_schema
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

import coppice
from coppice.partner import VERSION, Invitation, Partner
from coppice.questions import Questions, is_yes
from coppice.records import Schema
from coppice.run import Run
from coppice.sets import Sets

FIRST = {"a": b"a", "b": b"b", "c": b"c"}
SECOND = {"a": b"a", "b": b"b", "d": b"d"}


@pytest.mark.parametrize("nobody", [EOFError, NotImplementedError])  # a script without a terminal, and a notebook
def test_questions_need_a_person(nobody: type[Exception], monkeypatch: pytest.MonkeyPatch) -> None:
    def ask(question: str) -> str:
        raise nobody

    monkeypatch.setattr("builtins.input", ask)
    with pytest.raises(coppice.Refused, match="run this in a terminal or an open notebook once"):
        is_yes("Do you agree?")


@pytest.fixture
def sets(tmp_path: Path) -> Sets:
    """As an earlier version has left the directory."""
    (tmp_path / "consent").write_text("yes\n")
    (tmp_path / "partners.txt").write_text("# compared\na YQ==\nb Yg==\nc Yw==\n")
    return Sets(tmp_path)


def test_each_set_has_its_own_answer(sets: Sets) -> None:
    assert [sets.answer(keys) for keys in (FIRST, SECOND, FIRST | {"c": b"new"})] == ["yes", None, None]
    sets.remember("no", SECOND)
    assert not sets.knows(SECOND)
    sets.remember("known", SECOND)
    assert sets.knows(FIRST | SECOND)
    assert [sets.absence(keys) for keys in (FIRST, SECOND, FIRST | SECOND)] == [None, "DECLINED", "UNANSWERED"]
    assert "\nyes a:YQ== b:Yg== c:Yw==\nno a:YQ== b:Yg== d:ZA==\n" in (sets.directory / "sets.txt").read_text()


def test_replaced_key_never_comes_back(sets: Sets) -> None:
    renewed = FIRST | {"c": b"new"}
    sets.remember("yes", renewed)
    sets.remember("yes", FIRST)
    assert [sets.absence(FIRST), sets.absence(FIRST, True), sets.absence(renewed)] == ["RETIRED", "RETIRED", None]
    assert sets.knows(FIRST) and not sets.may_ask(FIRST, FIRST)


def test_withdrawn_key_needs_an_invitation_and_a_new_yes(sets: Sets) -> None:
    sets.remember("yes", SECOND)
    sets.note_earlier_departures([])
    assert sets.absence(FIRST) == sets.absence(FIRST, True) == "RETIRED"
    assert sets.may_ask(FIRST, FIRST) and not sets.may_ask(FIRST, SECOND)
    sets.remember("yes", FIRST)
    assert sets.absence(FIRST) is None


def test_open_question_blocks_nothing(
        sets: Sets, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("coppice.questions.key_words", lambda name, key: f"words of {name}")
    read, write = os.pipe()
    with os.fdopen(read) as terminal, os.fdopen(write, "wb", 0) as keyboard:
        monkeypatch.setattr("sys.stdin", terminal)
        monkeypatch.setattr("sys.__stdin__", terminal)
        questions = Questions("a", sets)
        questions.need([SECOND])
        questions.close()
        assert sets.answer(SECOND) is None
        assert re.search("(?s)the data of c, d add.*words of d.*have left.*words of c", capsys.readouterr().out)
        keyboard.write(b"\ny\n")
        for asker, answer in ((questions, "no"), (questions, "no"), (Questions("a", sets), "yes")):
            asker.need([FIRST, SECOND])
            asker.asking.join()
            assert sets.answer(SECOND) == answer


@pytest.fixture
def partner(tmp_path: Path) -> Partner:
    return Partner(Invitation("https://fl.example.org", "a", Ed25519PrivateKey.generate(), None), tmp_path)


def test_voucher_is_renewed_daily_through_the_same_proxy(partner: Partner, monkeypatch: pytest.MonkeyPatch) -> None:
    sent = []
    monkeypatch.setattr("coppice.relay.Relay.ask_as_stranger", lambda *request: sent.append(request[-1]))
    monkeypatch.setattr("coppice.relay.Relay.ask", lambda *request: b"")
    monkeypatch.setattr("coppice.partner.today", lambda: datetime.date(2030, 1, 1))
    partner.connect("http://proxy:3128")
    relay = partner.connect(None).relay
    assert relay.proxy == "proxy:3128" != partner.connect("").relay.proxy
    monkeypatch.setattr("coppice.partner.today", lambda: datetime.date(2030, 1, 2))
    partner.vouch(relay)
    assert [body.split()[4] for body in sent] == [b"2031-01-01", b"2031-01-02"]


def test_older_relay_gets_only_what_it_knows(partner: Partner, root: Path) -> None:
    def reported(schema: Schema, reason: str) -> list[str]:
        written = []
        log = types.SimpleNamespace(own_schema=lambda topic: schema, write=written.extend)
        partner.report(log, Run({"runId": "r"}, b"", 0, 0), ["a-agent"], reason)
        return [schema.decode(schema.encode(record))["event"][0] for _, _, record in written]

    older = Schema(1, (root / "schemas/src/main/avro/MetricEntry.avsc").read_text().replace("AgentPresent", "Other"))
    assert reported(read_schema("MetricEntry"), "KEYS") == ["AgentPresent", "AgentAbsent"]
    assert reported(older, "KEYS") == [] and reported(older, "DATA") == ["AgentAbsent"]
    assert f'version = "{VERSION}"' in (root / "python/pyproject.toml").read_text()
