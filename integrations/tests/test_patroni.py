"""Faults of PostgreSQL and of its store. The same scenarios run on PaxosKV and on etcd."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from databases import Databases, Member
from name_server import NameServer
from paxoskv_patroni.client import Client
from servers import SEATS, PaxosKVServers, Servers, address, dropping, wait_for

# Patroni's defaults, in seconds.
TTL, LOOP_WAIT = 30, 10
RENEWED = "the leader with the lock"
# A demotion restarts PostgreSQL.
TENURE = "SELECT pg_postmaster_start_time() WHERE NOT pg_is_in_recovery()"


@pytest.fixture(scope="module")
def databases(servers: Servers, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Databases]:
    databases = Databases(tmp_path_factory.mktemp("databases"), servers)
    yield databases
    databases.stop()


@pytest.fixture
def primary(servers: Servers, databases: Databases) -> Iterator[Member]:
    """Starts a test with a healthy cluster, and checks that it never has two primaries."""
    servers.wait_until_ready()
    samples = databases.samples
    primary = databases.settle()
    wait_for_renewal(primary)
    yield primary
    databases.settle()
    assert databases.samples > samples
    assert databases.overlaps == []


def wait_for_renewal(primary: Member) -> None:
    renewals = primary.logged(RENEWED)
    wait_for(lambda: primary.logged(RENEWED) > renewals or not primary.is_primary())


@contextmanager
def keeping(primary: Member) -> Iterator[None]:
    tenure, demotions = primary.query(TENURE), primary.logged("demot")
    assert tenure
    yield
    wait_for_renewal(primary)
    assert (primary.query(TENURE), primary.logged("demot")) == (tenure, demotions)


def test_killed_primary_fails_over(databases: Databases, primary: Member) -> None:
    assert primary.query("CREATE TABLE kept AS SELECT 7 AS n; SELECT true")
    databases.settle()
    primary.kill()
    killed = time.monotonic()
    successor = databases.successor_of(primary)
    print(f"failover after {time.monotonic() - killed:.0f} s", end=" ")
    assert successor.query("UPDATE kept SET n = n + 1 RETURNING n") == 8
    primary.start()
    wait_for(lambda: primary.query("SELECT n FROM kept") == 8)


def test_failover_with_one_full_disk(servers: Servers, databases: Databases, primary: Member) -> None:
    if not isinstance(servers, PaxosKVServers):
        pytest.skip("only PaxosKV has a seat on a small disk")
    # With another application's keys, the store is larger than what the full disk leaves room for.
    other = Client(servers.hosts, TTL, None, **servers.credentials())
    for number in range(50):
        assert other.create(f"other/{number}", {"data": "x" * 400_000}, {})
    databases.settle()
    with servers.one_disk_full():
        primary.kill()
        assert databases.successor_of(primary).query("CREATE TABLE written (); SELECT true")
        primary.start()
        databases.settle()
    servers.wait_until_ready()


def test_dns_outage_demotes_nobody(servers: Servers, name_server: NameServer, primary: Member) -> None:
    with name_server.silent(), keeping(primary):
        time.sleep(TTL)
        # The primary also has to reach servers that it has not used yet.
        for seat in SEATS:
            with servers.killed(seat):
                wait_for_renewal(primary)


def test_primary_without_the_store_steps_down_first(databases: Databases, primary: Member) -> None:
    with dropping(*(f"meta skgid {primary.group} ip daddr {address(seat)}" for seat in SEATS)):
        databases.successor_of(primary)
        assert not primary.is_primary()


def test_switchover(databases: Databases, primary: Member) -> None:
    candidate = next(member for member in databases.members if member is not primary)
    primary.control("switchover", "--leader", primary.name, "--candidate", candidate.name)
    assert databases.successor_of(primary) is candidate


# Clients stay with a server until it fails, so each kind of fault hits the one that the primary uses.
@pytest.mark.parametrize("seat", SEATS)
@pytest.mark.parametrize("fault", ["killed", "frozen", "cut_off"])
def test_fault_of_one_seat_demotes_nobody(servers: Servers, primary: Member, fault: str, seat: int) -> None:
    with keeping(primary), getattr(servers, fault)(seat):
        # The fault outlasts any lease from before it.
        time.sleep(TTL)
        wait_for_renewal(primary)


def test_new_ttl_demotes_nobody(primary: Member) -> None:
    with keeping(primary):
        primary.control("edit-config", "--set", f"ttl={2 * TTL}")
        time.sleep(TTL + LOOP_WAIT)
