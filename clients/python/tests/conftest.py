import os
from collections.abc import Iterator
from uuid import uuid4

import pytest

from themisdb import Protocol, ThemisClient


@pytest.fixture(scope="session")
def url() -> str:
    """The address of a server, from `THEMIS_URL`."""
    found = os.environ.get("THEMIS_URL")
    if found is None:
        pytest.skip("THEMIS_URL is not set; `npm run test:sdks -- python` starts a server")
    return found


@pytest.fixture(params=["http", "frames"])
def protocol(request: pytest.FixtureRequest) -> Protocol:
    return request.param


@pytest.fixture
def client(url: str, protocol: Protocol) -> Iterator[ThemisClient]:
    """A client for a namespace without data."""
    with ThemisClient(url, namespace=f"t{uuid4().hex}", protocol=protocol) as client:
        yield client
