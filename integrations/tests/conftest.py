import os
from collections.abc import Iterator

import pytest

from name_server import NameServer
from servers import SEATS, SERVER, EtcdServers, PaxosKVServers, Servers


def pytest_configure() -> None:
    if os.getppid() != 1:
        raise pytest.UsageError("these tests change the firewall and mounts: start them through integrations/tests/run")


@pytest.fixture(scope="session", autouse=True)
def name_server(tmp_path_factory: pytest.TempPathFactory) -> NameServer:
    return NameServer(tmp_path_factory.mktemp("dns"))


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    directory = tmp_path_factory.mktemp("servers")
    servers = EtcdServers(directory) if SERVER.name == "etcd" else PaxosKVServers(directory)
    servers.start(*SEATS)
    yield servers
    servers.kill(*SEATS)
