"""Three servers of PaxosKV or etcd, and their faults."""

import os
import secrets
import shutil
import signal
import subprocess
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path
from typing import TypeVar

import urllib3

T = TypeVar("T")

SERVER = Path(os.environ["PAXOSKV_TEST_SERVER"])
SEATS = (1, 2, 3)
# In seconds.
LONGEST_WAIT = 300
POLL = 0.25
# Each server runs in its own group, by which the firewall recognises its packets.
FIRST_GROUP = 60000


def wait_for(condition: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + LONGEST_WAIT
    while not (result := condition()):
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(POLL)
    return result


def responds(url: str, ca_file: str | None = None) -> bool:
    try:
        with urllib3.PoolManager(ca_certs=ca_file, retries=False, timeout=5) as pool:
            return pool.request("GET", url).status == 200
    except urllib3.exceptions.HTTPError:
        return False


def address(seat: int) -> str:
    return f"127.0.1.{seat}"


def host_name(seat: int) -> str:
    return f"kv{seat}.test"


@contextmanager
def dropping(*matches: str) -> Iterator[None]:
    """Drops the packets that match any of these nftables expressions, and checks that there were some."""
    rules = "".join(f"{match} counter drop;" for match in matches)
    table = f"table ip cut {{ chain out {{ type filter hook output priority 0; {rules} }}; }}"
    subprocess.run(["nft", table], check=True)
    try:
        yield
        assert subprocess.check_output(["nft", "list table ip cut"]).count(b"packets 0 ") < len(matches)
    finally:
        subprocess.run(["nft", "delete table ip cut"], check=True)


class Servers(ABC):
    # The name of the store in Patroni's configuration.
    section: str

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.hosts = [f"{address(seat)}:7400" for seat in SEATS]
        self.named_hosts = [f"{host_name(seat)}:7400" for seat in SEATS]
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    @abstractmethod
    def arguments(self, seat: int) -> list[str]: ...

    @abstractmethod
    def is_ready(self, host: str) -> bool: ...

    @abstractmethod
    def credentials(self, *scope: str, lifetime: str = "30d") -> dict[str, str]: ...

    def start(self, *seats: int) -> None:
        for seat in seats:
            with (self.directory / f"{seat}.log").open("a") as log:
                command = [str(SERVER), *self.arguments(seat)]
                self._processes[seat] = subprocess.Popen(
                    command, cwd=self.directory, stdout=log, stderr=log, group=FIRST_GROUP + seat
                )
        self.wait_until_ready()

    def wait_until_ready(self) -> None:
        wait_for(lambda: all(map(self.is_ready, self.hosts)))

    def kill(self, *seats: int) -> None:
        for seat in seats:
            self._processes[seat].kill()
            self._processes[seat].wait()

    @contextmanager
    def killed(self, *seats: int) -> Iterator[None]:
        self.kill(*seats)
        try:
            yield
        finally:
            self.start(*seats)

    @contextmanager
    def frozen(self, seat: int) -> Iterator[None]:
        self._processes[seat].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self._processes[seat].send_signal(signal.SIGCONT)

    def cut_off(self, seat: int, peers: tuple[int, ...] = SEATS) -> AbstractContextManager[None]:
        """Clients still reach the seat."""
        links = [link for peer in peers if peer != seat for link in ((seat, peer), (peer, seat))]
        return dropping(*(f"meta skgid {FIRST_GROUP + one} ip daddr {address(other)}" for one, other in links))


class PaxosKVServers(Servers):
    """With TLS and a secret."""

    section = "paxoskv"

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        (directory / "secret").touch(mode=0o600)
        (directory / "secret").write_text(secrets.token_hex())
        names = ",".join(f"IP:{address(seat)},DNS:{host_name(seat)}" for seat in SEATS)
        certify = (
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=node -keyout node.key "
            f"-out node.pem -addext basicConstraints=CA:FALSE -addext subjectAltName={names}"
        )
        subprocess.run(certify.split(), cwd=directory, check=True, capture_output=True)
        self._ca_file = str(directory / "node.pem")
        self._small_disk = directory / "1"
        self._small_disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256m,mode=700", "disk", self._small_disk], check=True)

    @contextmanager
    def one_disk_full(self) -> Iterator[None]:
        """Another program takes all free space of the first seat's disk."""
        other = self._small_disk / "other"
        try:
            with suppress(OSError), open("/dev/zero", "rb") as zeros, other.open("wb") as file:
                shutil.copyfileobj(zeros, file)
            assert shutil.disk_usage(other).free == 0
            yield
        finally:
            other.unlink()

    def arguments(self, seat: int) -> list[str]:
        own = self.hosts[seat - 1]
        others = ",".join(host for host in self.hosts if host != own)
        security = f"--secret-file secret --tls-cert node.pem --tls-key node.key --allow-host {host_name(seat)}"
        return f"node {seat} --data {seat} --listen {own} --join {others} {security}".split()

    def is_ready(self, host: str) -> bool:
        return responds(f"https://{host}/readyz", self._ca_file)

    def credentials(self, *scope: str, lifetime: str = "30d") -> dict[str, str]:
        command = [str(SERVER), "ticket", "--secret-file=secret", f"--for={lifetime}", *scope]
        file = self.directory / f"{secrets.token_hex()}.pass"
        file.write_bytes(subprocess.check_output(command, cwd=self.directory))
        return {"ca_file": self._ca_file, "pass_file": str(file)}


class EtcdServers(Servers):
    section = "etcd3"

    def arguments(self, seat: int) -> list[str]:
        peers = {peer: f"http://{address(peer)}:2380" for peer in SEATS}
        return [
            f"--name={seat}",
            "--initial-cluster=" + ",".join(f"{peer}={url}" for peer, url in peers.items()),
            *(f"--{use}-peer-urls={peers[seat]}" for use in ("listen", "initial-advertise")),
            *(f"--{use}-client-urls=http://{self.hosts[seat - 1]}" for use in ("listen", "advertise")),
        ]

    def is_ready(self, host: str) -> bool:
        return responds(f"http://{host}/health")

    def credentials(self, *scope: str, lifetime: str = "30d") -> dict[str, str]:
        return {}
