"""What stands between a partner and the relay. PythonPartnersTest talks to a real one."""

import contextlib
import http.server
import socket
import sys
import threading

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

import coppice
from coppice.relay import Relay


@pytest.mark.parametrize(("status", "sentence"), [
    (401, "wants another user and password"),  # tinyproxy
    (407, "wants another user and password"),
    (403, "does not allow connections to https://fl.example.org:8443")])
def test_proxy_that_refuses_is_not_asked_again(status: int, sentence: str) -> None:
    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_CONNECT(self) -> None:  # noqa: N802
            self.send_error(status)

        def log_message(self, *_: object) -> None:
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, args=[0.01], daemon=True).start()
        address = f"http://user:wrong@127.0.0.1:{proxy.server_port}/any-path"
        relay = Relay("https://fl.example.org:8443", "clinic-a", Ed25519PrivateKey.generate(), None, address)
        with pytest.raises(coppice.Refused, match=sentence):
            relay.ask("GET", "/v1/log")
        proxy.shutdown()


@pytest.mark.parametrize(("address", "meant"), [
    ("proxy", "proxy:3128"), ("http://me:a/b#c@[::1]:80/", "[::1]:80"),
    ("socks5://me:secret@proxy:1080", None), ("http://proxy:port", None), ("proxy:99999", None), ("http://", None)])
def test_given_proxy_is_used_or_refused(address: str, meant: str | None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "*")
    with contextlib.nullcontext() if meant else pytest.raises(coppice.Refused, match="not the address of a proxy"):
        assert Relay("https://fl.example.org", "clinic-a", Ed25519PrivateKey.generate(), None, address).proxy == meant


def test_refused_login_is_tried_with_a_new_challenge() -> None:
    challenges: list[str] = []

    class Forgetful(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:  # noqa: N802
            challenges.extend([self.path] if self.path.endswith("challenge") else [])
            self.answer(200)

        def do_POST(self) -> None:  # noqa: N802
            self.rfile.read(int(self.headers["Content-Length"]))
            self.answer(403 if len(challenges) < 7 else 200)

        def answer(self, status: int) -> None:
            self.send_response(status)
            self.send_header("Coppice-Login", "required")
            self.end_headers()
            self.wfile.write(b"answer-%d" % len(challenges))

        def log_message(self, *_: object) -> None:
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Forgetful) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        relay = Relay(f"http://127.0.0.1:{server.server_port}", "clinic-a", Ed25519PrivateKey.generate(), None, None)
        with pytest.raises(coppice.Refused, match="answer-5"):
            relay.ask("GET", "/v1/log")
        assert relay.ask("GET", "/v1/log") == b"answer-7"
        server.shutdown()


def test_connection_is_used_until_it_is_closed_or_old_or_forked(monkeypatch: pytest.MonkeyPatch) -> None:
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:  # noqa: N802
            if self.path == "/garbled" and not self.headers["Coppice-Repeated"]:
                self.wfile.write(b"nonsense\r\n")
                return
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n%5d" % self.client_address[1])
            self.close_connection = self.path == "/last"  # without a word

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        relay = Relay(f"http://127.0.0.1:{server.server_port}", "clinic-a", Ed25519PrivateKey.generate(), None, None)
        ports = [relay.ask_as_stranger("GET", path) for path in ("/", "/last", "/", "/garbled")]
        monkeypatch.setattr("coppice.relay.os.getpid", lambda: -1)
        forked = relay.ask_as_stranger("GET", "/")
        monkeypatch.setattr("coppice.relay.REUSE", -1)
        assert ports[0] == ports[1] != ports[2] != ports[3] != forked != relay.ask_as_stranger("GET", "/last")
        server.shutdown()


@pytest.mark.parametrize("has_proxy", [False, True])
def test_first_failure_is_said_at_once(
        has_proxy: bool, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("urllib.request.getproxies", dict)
    monkeypatch.setattr("coppice.relay.time.sleep", lambda seconds: sys.exit())
    monkeypatch.setattr("coppice.relay.FIRST_ANSWER", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(SystemExit):
        at = f"127.0.0.1:{silent.getsockname()[1]}"
        proxy = f"http://user:secret@{at}" if has_proxy else None
        Relay(f"https://{at}", "clinic-a", Ed25519PrivateKey.generate(), None, proxy).ask("GET", "/v1/log")
    assert (f"through the proxy {at};" if has_proxy else "if your network needs a proxy") in capsys.readouterr().out
