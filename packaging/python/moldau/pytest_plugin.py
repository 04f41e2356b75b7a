"""The fixtures. pytest finds this module through the package's entry point."""

import sys
from collections.abc import Iterator, Mapping

import pytest

from . import Kafka


def _running(brokers: int, settings: Mapping[str, object]) -> Iterator[Kafka]:
    with Kafka(brokers, settings) as cluster:
        yield cluster
    sys.stderr.write(cluster.log)  # pytest shows it if the test failed


@pytest.fixture(scope="session")
def kafka_settings() -> Mapping[str, object]:
    """Broker settings for the Kafka fixtures. Override or parametrize this fixture to change them."""
    return {}


@pytest.fixture
def kafka(kafka_settings: Mapping[str, object]) -> Iterator[Kafka]:
    """A new Kafka broker for this test."""
    yield from _running(1, kafka_settings)


@pytest.fixture(scope="session")
def kafka_session(kafka_settings: Mapping[str, object]) -> Iterator[Kafka]:
    """One Kafka broker for all tests of the session."""
    yield from _running(1, kafka_settings)


@pytest.fixture
def kafka_cluster(kafka_settings: Mapping[str, object]) -> Iterator[Kafka]:
    """A new cluster of three Kafka brokers for this test."""
    yield from _running(3, kafka_settings)
