"""The suite that tooz ships, and the faults that it does not cover."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from pathlib import Path
from urllib.parse import urlencode

import pytest
import tooz
from tooz.coordination import CoordinationDriver, get_coordinator

from servers import LONGEST_WAIT, SEATS, Servers, wait_for

SUITE = ["tooz.tests.test_coordination", "tooz.tests.test_partitioner"]
# The suite skips whatever a driver does not implement, so a success alone would prove little.
PASSED = 93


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


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"pass_file": None}, "need a pass"),
        ({"pass_file": "missing"}, "cannot read one pass"),
        ({"ca_file": None, "protocol": "https"}, "certificate verify failed"),
        ({"protocol": "http"}, "must be https"),
        ({"timeout": 0}, "from 1 to 3600"),
    ],
)
def test_bad_options_are_explained(servers: Servers, options: dict[str, object], message: str) -> None:
    with pytest.raises(tooz.ToozError, match=message):
        start(servers, b"anna", beats=False, **options)
