"""Warnings of the child process reach a script as log records."""

import io
import json
import logging
from logging.handlers import BufferingHandler

from coppice._pipe.child import NUMBER, Child


def test_a_warning_is_printed_and_logged_with_its_code(capsys):
    warning = {"severity": "warning", "code": "swapped-labels", "message": "90 % are wrong."}
    sent = [{"type": "print", "text": "Warning: 90 % are wrong.\n", "diagnostic": warning}, {"type": "done"}]
    child = Child.__new__(Child)
    parts = [json.dumps(fields).encode() for fields in sent]
    child.input = io.BytesIO(b"".join(NUMBER.pack(1) + NUMBER.pack(len(part)) + part for part in parts))
    logger, handler = logging.getLogger("coppice.diagnostics"), BufferingHandler(10)
    logger.addHandler(handler)
    try:
        assert list(child.messages()) == []
    finally:
        logger.removeHandler(handler)

    (record,) = handler.buffer
    assert (record.levelname, record.code, record.getMessage()) == ("WARNING", "swapped-labels", "90 % are wrong.")
    assert capsys.readouterr().out == "Warning: 90 % are wrong.\n"
