"""Installed as `patroni.dcs.paxoskv`, because Patroni looks for stores only in that package."""

from paxoskv_patroni.store import PaxosKV

__all__ = ["PaxosKV"]
