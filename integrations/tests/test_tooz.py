"""The suite that tooz ships, and the faults that it does not cover."""

import os
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest
import tooz
from tooz.coordination import CoordinationDriver, GroupNotCreated, get_coordinator

from paxoskv_tooz.client import Client
from paxoskv_tooz.lock import Lock
from servers import LONGEST_WAIT, SEATS, Servers, wait_for

SUITE = ["tooz.tests.test_coordination", "tooz.tests.test_partitioner"]
# The suite skips whatever a driver does not implement, so a success alone would prove little.
PASSED = 93
# A TTL in seconds, below the default request timeout.
SHORT = 5


def url(servers: Servers, *scope: str) -> str:
    return f"paxoskv://{','.join(servers.hosts)}?{urlencode(servers.credentials(*scope))}"


def start(servers: Servers, member: bytes, *, beats: bool = True, **options: object) -> CoordinationDriver:
    coordinator = get_coordinator(url(servers, "--prefix=tooz/"), member, None, **options)
    coordinator.start(start_heart=beats)
    return coordinator


@pytest.mark.parametrize("links", ["healthy", "one down"])
def test_suite_of_tooz(servers: Servers, links: str, tmp_path: Path) -> None:
    environment = {**os.environ, "TOOZ_TEST_URL": url(servers)}
    command = ["pytest", "--quiet", "-rfs", "--pyargs", *SUITE]
    with nullcontext() if links == "healthy" else servers.cut_off(1, peers=(2,)):
        suite = subprocess.run(
            command, env=environment, cwd=tmp_path, stdout=subprocess.PIPE, text=True, timeout=3 * LONGEST_WAIT
        )
    print(suite.stdout)
    assert suite.returncode == 0
    assert f"{PASSED} passed" in suite.stdout


@pytest.mark.parametrize("fault", ["killed", "frozen", "cut_off"])
@pytest.mark.parametrize("seat", SEATS)
def test_holder_and_waiter_survive_their_node(
    servers: Servers, fault: str, seat: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    servers.wait_until_ready()
    monkeypatch.setattr("random.shuffle", lambda hosts: hosts.insert(0, hosts.pop(seat - 1)))
    anna, bert = start(servers, b"anna"), start(servers, b"bert")
    held, wanted = anna.get_lock(b"printer"), bert.get_lock(b"printer")
    assert held.acquire()
    with ThreadPoolExecutor() as threads:
        waiter = threads.submit(wanted.acquire, timeout=LONGEST_WAIT)
        assert not anna.get_lock(b"printer").acquire(timeout=2)
        with getattr(servers, fault)(seat):
            assert held.is_still_owner()
            assert not waiter.done()
            assert held.release()
            assert waiter.result()
    anna.stop()
    bert.stop()


def test_expired_member_loses_its_lock_and_joins_again(servers: Servers) -> None:
    servers.wait_until_ready()
    group = b"any/\xff name"
    anna, bert = start(servers, b"anna", beats=False, timeout=8), start(servers, b"bert")
    anna.create_group(group).get()
    anna.join_group(group, {"weight": 2}).get()
    lock = anna.get_lock(group)
    assert lock.acquire()
    assert bert.get_lock(group).acquire()
    wait_for(lambda: not bert.get_members(group).get())
    anna.heartbeat()
    assert not lock.is_still_owner()
    assert bert.get_members_with_capabilities(group).get() == {b"anna": {"weight": 2}}
    anna.stop()
    bert.stop()


@pytest.fixture
def in_order(servers: Servers, monkeypatch: pytest.MonkeyPatch) -> None:
    """Coordinators start at the first host of a healthy cluster."""
    servers.wait_until_ready()
    monkeypatch.setattr("random.shuffle", lambda hosts: None)


@pytest.mark.usefixtures("in_order")
def test_short_timeout_survives_a_frozen_node(servers: Servers) -> None:
    anna = start(servers, b"anna", timeout=SHORT, request_timeout=30)
    lock = anna.get_lock(b"volume")
    assert lock.acquire()
    with servers.frozen(1):
        beats = anna.heart.beats
        wait_for(lambda: anna.heart.beats > beats + 2)
        assert lock.is_still_owner()
    anna.stop()


@pytest.mark.usefixtures("in_order")
def test_holder_without_heartbeats_knows_first(servers: Servers) -> None:
    anna, bert = start(servers, b"anna", beats=False, timeout=SHORT), start(servers, b"bert")
    lock = anna.get_lock(b"scanner")
    assert isinstance(lock, Lock)
    assert lock.acquire()
    assert bert.get_lock(b"scanner").acquire()
    assert not lock.acquired
    anna.stop()
    bert.stop()


WAITER = """
import sys, tooz.coordination
lock = tooz.coordination.get_coordinator(sys.argv[1], b"bert").get_lock(sys.argv[2].encode())
print(lock.acquire(False), flush=True)
lock.acquire()
"""


@pytest.mark.parametrize("is_frozen", [False, True])
def test_only_a_live_waiter_keeps_its_place(servers: Servers, is_frozen: bool) -> None:
    anna, name = start(servers, b"anna"), f"plotter-{is_frozen}"
    lock = anna.get_lock(name.encode())
    assert lock.acquire()
    command = [sys.executable, "-c", WAITER, f"{url(servers)}&timeout={SHORT}", name]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as waiter:
        try:
            assert waiter.stdout
            assert waiter.stdout.readline() == b"False\n"
            assert not lock.acquire(timeout=2)
            if is_frozen:
                waiter.send_signal(signal.SIGSTOP)
            assert not lock.acquire(timeout=2 * SHORT)
            assert lock.release()
            assert lock.acquire(timeout=2) == is_frozen
        finally:
            waiter.kill()
    anna.stop()


def test_interrupt_withdraws_the_request(servers: Servers, monkeypatch: pytest.MonkeyPatch) -> None:
    anna = start(servers, b"anna", beats=False)

    def interrupt(_session: object) -> bool:
        monkeypatch.undo()
        raise KeyboardInterrupt

    monkeypatch.setattr("paxoskv_tooz.session.Session.renew", interrupt)
    with pytest.raises(KeyboardInterrupt):
        anna.get_lock(b"camera").acquire()
    assert anna.get_lock(b"camera").acquire(blocking=False)
    anna.stop()


def test_stops_during_an_outage(servers: Servers, caplog: pytest.LogCaptureFixture) -> None:
    anna = start(servers, b"anna", timeout=SHORT, request_timeout=3)
    assert anna.get_lock(b"modem").acquire()
    with servers.killed(*SEATS):
        wait_for(lambda: "ToozConnectionError" in caplog.text)
        threading.Thread(target=anna.stop, daemon=True).start()
        wait_for(lambda: not anna.is_started)


def test_free_lock_is_not_broken(servers: Servers) -> None:
    assert not get_coordinator(url(servers), b"anna").get_lock(b"free").break_()


def test_heartbeat_needs_a_start(servers: Servers) -> None:
    with pytest.raises(tooz.ToozError, match="start the coordinator"):
        get_coordinator(url(servers), b"anna").heartbeat()


@pytest.mark.parametrize("group", [b"text", b"\xff"])
def test_group_is_deleted_during_a_join(servers: Servers, monkeypatch: pytest.MonkeyPatch, group: bytes) -> None:
    anna, bert = start(servers, b"anna"), start(servers, b"bert")
    bert.create_group(group).get()

    def after_a_deletion(*arguments: Any) -> bool:
        monkeypatch.undo()
        bert.delete_group(group).get()
        return Client.create(*arguments)

    monkeypatch.setattr(Client, "create", after_a_deletion)
    with pytest.raises(GroupNotCreated):
        anna.join_group(group).get()
    anna.stop()
    bert.stop()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"pass_file": None}, "need a pass"),
        ({"pass_file": "missing"}, "cannot read one pass"),
        ({"ca_file": None, "protocol": "https"}, "certificate verify failed"),
        ({"protocol": "http"}, "must be https"),
        ({"timeout": None}, "invalid paxoskv:// URL"),
        ({"timeout": 0}, "from 1 to 3600"),
    ],
)
def test_bad_options_are_explained(servers: Servers, options: dict[str, object], message: str) -> None:
    with pytest.raises(tooz.ToozError, match=message):
        start(servers, b"anna", beats=False, **options)
