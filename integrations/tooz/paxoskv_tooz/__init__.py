"""A tooz driver for PaxosKV, with URLs such as `paxoskv://HOST:PORT`."""
