"""Tests of the installed packages. `packaging/test` runs them outside the checkout, with the binaries in INSTALLED."""

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest
from fencepost import Broker, BrokerError

each_binary = pytest.mark.parametrize("binary", os.environ["INSTALLED"].splitlines())


@contextmanager
def server(*command: str) -> Iterator[str]:
    """Yields the address at the end of the first line of output."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            yield process.stdout.readline().split()[-1]
        finally:
            process.terminate()


@each_binary
def test_check(binary: str) -> None:
    assert json.loads(subprocess.check_output([binary, "check", "smoke", "--json"]))["ok"]


@each_binary
def test_explore(binary: str) -> None:
    with server(binary, "explore", "smoke", "--address", "127.0.0.1:0") as address:
        url = urlsplit(address)
        for path in ["/", url.path]:
            with closing(HTTPConnection(url.netloc, timeout=120)) as connection:
                connection.request("GET", path)
                response = connection.getresponse()
                assert response.status == 200 and b"smoke" in response.read()


@each_binary
def test_serve_with_a_built_in_trace(binary: str) -> None:
    with server(binary, "serve", "--listen", "127.0.0.1:0") as address:
        replay = [binary, "replay", "S9_m10_smoke_tv2.trace", "--json", "--bootstrap", address]
        assert json.loads(subprocess.check_output(replay))["passed"] == 1


def test_a_rejected_order_leaves_the_broker_usable(fencepost_broker: Broker) -> None:
    for order in ["nonsense", ""]:
        with pytest.raises(BrokerError, match="unknown order"):
            fencepost_broker.order(order)
    with pytest.raises(ValueError, match="one line"):
        fencepost_broker.order("help\nhelp")
    assert fencepost_broker.order("restart") is None
    assert "help" in fencepost_broker.order("help")


def test_a_failed_start_raises() -> None:
    with pytest.raises(BrokerError, match="code 2"):
        Broker("--no-such-option")
