"""Converts a listing to Patroni's view of a cluster."""

import json
from collections.abc import Callable
from typing import TypeVar

from patroni import dcs

from .client import version_of
from .leader import LEADER, live_leader
from .responses import Json

T = TypeVar("T")

CONFIG = "config"
MEMBERS = "members/"
STATUS = "status"


def cluster_of(entries: dict[str, Json]) -> dcs.Cluster:
    values = {name: entry["value"] for name, entry in entries.items()}

    def parsed(name: str, parse: Callable[[str, str], T]) -> T | None:
        return parse(version_of(entries[name]), values[name]) if name in entries else None

    members = {
        key: dcs.Member.from_node(version_of(entry), key.removeprefix(MEMBERS), entry.get("owner"), entry["value"])
        for key, entry in sorted(entries.items())
        if key.startswith(MEMBERS)
    }
    leader = None
    if name := live_leader(values):
        version = version_of(entries[LEADER])
        member = members.get(MEMBERS + name, dcs.Member(version, name, None, {}))
        leader = dcs.Leader(version, values[LEADER]["lease"], member)
    return dcs.Cluster(
        values.get("initialize", {}).get("sysid"),
        parsed(CONFIG, dcs.ClusterConfig.from_node),
        leader,
        dcs.Status.from_node(values.get(STATUS) or values.get("optime/leader")),
        list(members.values()),
        parsed("failover", dcs.Failover.from_node),
        parsed("sync", dcs.SyncState.from_node) or dcs.SyncState.empty(),
        parsed("history", dcs.TimelineHistory.from_node),
        _failsafe(values.get("failsafe", "")),
    )


def _failsafe(text: str) -> dict[str, str] | None:
    """A damaged value counts as none, so that the leader writes it again."""
    try:
        members = json.loads(text)
    except (TypeError, ValueError):
        return None
    return members if isinstance(members, dict) else None
