"""The races and calls of the Patroni store that the scenarios do not reach."""

from collections.abc import Callable
from typing import Any

import pytest
from patroni.dcs import AbstractDCS, get_dcs
from patroni.exceptions import DCSError, PatroniFatalException

from paxoskv_patroni.leader import LeaderLock
from servers import LONGEST_WAIT, Servers, wait_for

Connect = Callable[..., AbstractDCS]

SHORT, LONG = 5, 600


@pytest.fixture
def connect(servers: Servers, request: pytest.FixtureRequest) -> Connect:
    section = {"hosts": servers.hosts, **servers.credentials("--prefix=/service/")}
    # As for patronictl, the store starts no watch, which would outlive the test.
    common = {"scope": request.node.name, "ttl": LONG, "patronictl": True}
    return lambda name, **more: get_dcs({**common, "name": name, "paxoskv": dict(section), **more})


def test_late_renewal_and_challenger_cannot_both_win(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    anna, bert = connect("anna", ttl=SHORT), connect("bert")
    assert anna.attempt_to_acquire_leader()
    seen = anna.get_cluster()
    wait_for(lambda: bert.get_cluster().leader is None)

    def after_a_takeover(*arguments: Any) -> bool:
        monkeypatch.undo()
        assert bert.attempt_to_acquire_leader()
        return LeaderLock._replace(*arguments)

    monkeypatch.setattr(LeaderLock, "_replace", after_a_takeover)
    assert not anna.update_leader(seen, None)
    assert not anna.delete_leader(seen.leader)
    assert not anna.attempt_to_acquire_leader()
    assert anna.get_cluster().leader_name == "bert"


def test_restart_with_another_ttl_keeps_the_lock(connect: Connect) -> None:
    before, after = connect("anna"), connect("anna", ttl=SHORT)
    assert before.attempt_to_acquire_leader()
    assert before.touch_member({"state": "running"})
    assert after.update_leader(after.get_cluster(), None)
    assert after.touch_member({"state": "running"})
    wait_for(lambda: (cluster := after.get_cluster()).leader is None and not cluster.members)


def test_expiry_wakes_a_replica(connect: Connect) -> None:
    assert connect("anna", ttl=SHORT).attempt_to_acquire_leader()
    bert = connect("bert", patronictl=False)
    while bert.get_cluster().leader:
        assert bert.watch(None, LONGEST_WAIT)


def test_conditional_writes_and_removal(connect: Connect) -> None:
    store = connect("anna")
    assert [store.initialize(), store.initialize(), store.initialize(False, "007")] == [True, False, True]
    first = store.write_sync_state("anna", ["bert"], 0)
    assert first
    assert store.write_sync_state("anna", ["carl"], 0, first.version)
    assert store.write_sync_state("anna", None, 0, first.version) is None
    assert not store.delete_sync_state(first.version)
    store.write_failsafe({"anna": "url"})
    cluster = store.get_cluster()
    assert (cluster.initialize, cluster.sync.sync_standby, cluster.failsafe) == ("007", "carl", {"anna": "url"})
    assert store.delete_cluster()
    assert store.get_cluster().initialize is None


def test_coordinator_sees_its_workers(connect: Connect) -> None:
    coordinator, worker = (connect(f"pg{group}", citus={"group": group, "database": "d"}) for group in (0, 1))
    assert worker.attempt_to_acquire_leader()
    assert coordinator.get_cluster().workers[1].leader_name == "pg1"


def test_no_quorum_is_an_error_and_never_a_stale_view(connect: Connect, servers: Servers) -> None:
    store = connect("anna", retry_timeout=SHORT)
    with servers.killed(2, 3):
        for call in (store.attempt_to_acquire_leader, store.get_cluster):
            with pytest.raises(DCSError):
                call()


def test_bad_section_is_explained(connect: Connect) -> None:
    for section, message in [({"hosts": ""}, "HOST:PORT"), ({"cacert": "file"}, "cacert is not an option")]:
        with pytest.raises(PatroniFatalException, match=message):
            connect("anna", paxoskv=section)
