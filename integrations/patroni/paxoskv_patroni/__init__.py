"""PaxosKV as the distributed configuration store (DCS) of Patroni."""
