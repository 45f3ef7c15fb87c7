"""The races and calls of the Patroni store that the scenarios do not reach."""

from collections.abc import Callable
from contextlib import suppress
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
import urllib3
from patroni.dcs import AbstractDCS, get_dcs
from patroni.exceptions import DCSError, PatroniFatalException

from name_server import NameServer
from paxoskv_patroni.client import Client, key_path
from paxoskv_patroni.leader import LeaderLock
from servers import LONGEST_WAIT, Servers, address, host_name, wait_for

Connect = Callable[..., AbstractDCS]

SHORT, LONG = 5, 600


@pytest.fixture
def connect(servers: Servers, request: pytest.FixtureRequest) -> Connect:
    section = {"hosts": servers.hosts, **servers.credentials("--prefix=/service/")}
    # As for patronictl, the store starts no watch, which would outlive the test.
    common = {"scope": request.node.name, "ttl": LONG, "patronictl": True}
    return lambda name, **more: get_dcs({**common, "name": name, "paxoskv": dict(section), **more})


def section_for(servers: Servers, *hosts: str) -> dict[str, object]:
    return {"hosts": list(hosts), **servers.credentials()}


def client_of(servers: Servers) -> Client:
    return Client(servers.hosts, LONGEST_WAIT, None, **servers.credentials())


def is_readable(store: AbstractDCS) -> bool:
    with suppress(DCSError):
        store.get_cluster()
        return True
    return False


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


def test_new_ttl_keeps_the_member_key(connect: Connect, servers: Servers) -> None:
    store, generations = connect("anna"), set()
    for ttl in (LONG, 2 * LONG, LONG):
        store.set_ttl(ttl)
        assert store.touch_member({"ttl": ttl})
        generations.add(client_of(servers).entries(store.members_path)["anna"]["generation"])
    assert len(generations) == 1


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


def test_dns_outage_keeps_all_addresses(connect: Connect, servers: Servers, name_server: NameServer) -> None:
    store = connect("anna", paxoskv=section_for(servers, *servers.named_hosts))
    assert store.attempt_to_acquire_leader()
    with name_server.silent(), servers.killed(1):
        assert store.update_leader(store.get_cluster(), None)


def test_first_lookup_has_a_timeout(connect: Connect, servers: Servers, name_server: NameServer) -> None:
    with name_server.silent(), pytest.raises(DCSError, match="no name server has answered"):
        connect("anna", retry_timeout=1, paxoskv=section_for(servers, *servers.named_hosts)).get_cluster()


def test_follows_a_name_to_new_addresses(
    connect: Connect, servers: Servers, name_server: NameServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    unused = "127.0.0.2"
    monkeypatch.setitem(name_server.records, host_name(1), [unused])
    store = connect("anna", retry_timeout=2, paxoskv=section_for(servers, servers.named_hosts[0]))
    assert not is_readable(store)
    name_server.records[host_name(1)] = [unused, address(1)]
    wait_for(lambda: is_readable(store))


def test_certificate_must_match_the_name(connect: Connect, servers: Servers, name_server: NameServer) -> None:
    name_server.records["other.test"] = [address(1)]
    with pytest.raises(DCSError, match="Hostname mismatch"):
        connect("anna", retry_timeout=SHORT, paxoskv=section_for(servers, "other.test:7400")).get_cluster()


@pytest.mark.parametrize("problem", [b'{"code":"Timeout","forgotten":true}', b'{"code":"LeaseEnded"}'])
def test_lost_result_ends_the_repeats(connect: Connect, monkeypatch: pytest.MonkeyPatch, problem: bytes) -> None:
    methods = []

    def respond(_pool: object, method: str, *_arguments: object, **_options: object) -> urllib3.HTTPResponse:
        methods.append(method)
        return urllib3.HTTPResponse(BytesIO(problem), status=504, preload_content=False)

    monkeypatch.setattr(urllib3.HTTPConnectionPool, "urlopen", respond)
    assert not connect("anna").set_config_value("{}", "0.0")
    assert methods.count("PUT") == 1


def test_warns_before_a_pass_expires(connect: Connect, servers: Servers, caplog: pytest.LogCaptureFixture) -> None:
    section = section_for(servers, *servers.hosts)
    store = connect("anna", paxoskv=section)
    store.get_cluster()
    assert "expires at" not in caplog.text
    Path(servers.credentials(lifetime="2d")["pass_file"]).rename(str(section["pass_file"]))
    store.get_cluster()
    store.get_cluster()
    assert caplog.text.count("expires at") == 1


def test_damaged_keys_raise_only_dcs_errors(connect: Connect, servers: Servers) -> None:
    store, client = connect("anna"), client_of(servers)
    client.request("PUT", key_path(store.failsafe_path), value="{").require()
    assert store.get_cluster().failsafe is None
    client.request("PUT", key_path(store.leader_path), value="anna").require()
    with pytest.raises(DCSError, match="cannot interpret"):
        store.get_cluster()


def test_status_wakes_a_replica(connect: Connect) -> None:
    anna = connect("anna")
    assert anna.attempt_to_acquire_leader()
    bert = connect("bert", patronictl=False)
    assert bert.watch(None, LONGEST_WAIT)
    anna.write_leader_optime(7)
    assert bert.watch(None, LONGEST_WAIT)


def test_watch_leaves_a_cut_off_node(connect: Connect, servers: Servers) -> None:
    anna = connect("anna", paxoskv=section_for(servers, servers.hosts[1]))
    assert anna.attempt_to_acquire_leader()
    bert = connect("bert", patronictl=False)
    assert bert.watch(None, LONGEST_WAIT)
    with servers.cut_off(1):
        assert anna.delete_leader(anna.get_cluster().leader)
        assert bert.watch(None, LONGEST_WAIT)
    servers.wait_until_ready()


class VirtualTime:
    def __init__(self) -> None:
        self.elapsed = 0.0

    def monotonic(self) -> float:
        return self.elapsed

    def sleep(self, seconds: float) -> None:
        self.elapsed += seconds


def test_outage_is_reported_within_the_ttl(connect: Connect, servers: Servers, monkeypatch: pytest.MonkeyPatch) -> None:
    store = connect("anna", ttl=30, retry_timeout=10, paxoskv=section_for(servers, f"{address(1)}:1"))
    clock = VirtualTime()
    for module in ("client", "store"):
        monkeypatch.setattr(f"paxoskv_patroni.{module}.time", clock)
    # What a primary does between a renewal and the read that makes it step down.
    store.write_leader_optime(7)
    store.write_failsafe({"anna": "url"})
    assert not store.write_sync_state("anna", None, 0)
    assert not store.touch_member({})
    assert not is_readable(store)
    assert clock.elapsed < store.ttl
