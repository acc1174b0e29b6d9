"""Fixtures, which pytest finds through the package's entry point."""

from collections.abc import Iterator

import pytest

from . import Broker


@pytest.fixture
def fencepost_arguments() -> list[str]:
    """Arguments of `fencepost serve`. Override this fixture to configure the broker."""
    return ["--in-memory"]


@pytest.fixture
def fencepost_broker(fencepost_arguments: list[str]) -> Iterator[Broker]:
    """An empty broker for one test."""
    with Broker(*fencepost_arguments) as broker:
        yield broker
