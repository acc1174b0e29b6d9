"""Connection settings, with SASL_SSL if the environment asks for it (see ../README.md)."""

import ssl
from os import environ
from typing import Any


def properties(bootstrap: str) -> dict[str, Any]:
    """For librdkafka."""
    settings = {"bootstrap.servers": bootstrap}
    if "TEST_SASL_MECHANISM" in environ:
        settings |= {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": environ["TEST_SSL_CA"],
            "sasl.mechanism": environ["TEST_SASL_MECHANISM"],
            "sasl.username": environ["TEST_SASL_USERNAME"],
            "sasl.password": environ["TEST_SASL_PASSWORD"],
        }
    return settings


def keywords(bootstrap: str) -> dict[str, Any]:
    """For kafka-python and aiokafka."""
    settings: dict[str, Any] = {"bootstrap_servers": bootstrap.split(",")}
    if "TEST_SASL_MECHANISM" in environ:
        settings |= {
            "security_protocol": "SASL_SSL",
            "ssl_context": ssl.create_default_context(cafile=environ["TEST_SSL_CA"]),
            "sasl_mechanism": environ["TEST_SASL_MECHANISM"],
            "sasl_plain_username": environ["TEST_SASL_USERNAME"],
            "sasl_plain_password": environ["TEST_SASL_PASSWORD"],
        }
    return settings
