"""A Kafka-compatible broker for tests, with fault injection."""

import json
import subprocess
import threading
from base64 import b64decode
from contextlib import suppress
from importlib.metadata import files
from pathlib import Path
from typing import Any, Self

__all__ = ["Broker", "BrokerError", "executable"]

_STOP_SECONDS = 30


class BrokerError(Exception):
    """The broker did not start, has exited, or rejected an order."""


def executable() -> Path:
    """The binary of this package, whether or not its environment is on PATH."""
    for file in files("fencepost") or ():
        if file.name == "fencepost":
            return Path(file.locate()).resolve()
    raise BrokerError("the package has no fencepost binary; reinstall the wheel")


def _binary(fields: dict[str, Any]) -> Any:
    return b64decode(fields["base64"]) if "base64" in fields else fields


class Broker:
    """Runs `fencepost serve --orders ARGUMENTS` on a free loopback port, until `close` or the end of this process."""

    bootstrap_servers: str
    """The value for a client's `bootstrap.servers`."""

    def __init__(self, *arguments: str) -> None:
        command = [str(executable()), "serve", "--orders", "--listen", "127.0.0.1:0", *arguments]
        # The log stays on stderr, which pytest shows for a failed test.
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._process.stdin and self._process.stdout
        self._stdin, self._stdout = self._process.stdin, self._process.stdout
        self._lock = threading.Lock()
        try:
            self.bootstrap_servers = self._read("ready")
        except BaseException:
            self.close()
            raise

    def order(self, order: str) -> Any:
        """Executes an order such as `lose-response EndTxn`, and returns its JSON result, if any. `help` lists them.

        A record's value is `str` if it is UTF-8, `None` for a tombstone, and otherwise `bytes`.
        """
        if "\n" in order:
            raise ValueError("an order is one line")
        with self._lock:
            # If the broker has exited, the read reports its exit code.
            with suppress(BrokenPipeError):
                self._stdin.write(f"{order}\n".encode())
                self._stdin.flush()
            return json.loads(self._read("done") or "null", object_hook=_binary)

    def close(self) -> None:
        """Stops the broker."""
        with suppress(BrokenPipeError):
            self._stdin.close()
        # A forked child of this process may hold stdin open.
        self._process.terminate()
        try:
            self._process.wait(_STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._stdout.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _read(self, expected: str) -> str:
        line = self._stdout.readline().decode()
        if not line:
            raise BrokerError(f"the broker exited with code {self._process.wait()}; see its stderr")
        word, _, rest = line.rstrip().partition(" ")
        if word != expected:
            raise BrokerError(line.rstrip())
        return rest
