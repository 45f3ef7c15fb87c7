"""Three Patroni members with real PostgreSQL and default timeouts."""

import json
import subprocess
import threading
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import psutil
import psycopg2

from servers import POLL, SEATS, Servers, wait_for

# PostgreSQL refuses to run as root. Under another ID in a user namespace, it can still read the checkout.
UNPRIVILEGED = ["unshare", "--map-user=65534"]
BINARIES = max(Path("/usr/lib/postgresql").glob("*/bin"))
FIRST_GROUP = 61000


def kill_tree(process: subprocess.Popen[bytes], directory: Path) -> None:
    """Kills a process and all that run in a directory, because PostgreSQL detaches from its parent."""
    process.kill()
    process.wait()
    for other in psutil.process_iter():
        with suppress(psutil.NoSuchProcess):
            if Path(other.cwd()).is_relative_to(directory):
                other.kill()


class Member:
    def __init__(self, number: int, directory: Path, servers: Servers) -> None:
        self.name = f"pg{number}"
        self.group = FIRST_GROUP + number
        self._port = 5440 + number
        self._directory = directory / self.name
        self._directory.mkdir()
        self._log = self._directory / "patroni.log"
        api, database = f"127.0.0.1:{8010 + number}", f"127.0.0.1:{self._port}"
        config = {
            "scope": "test",
            "name": self.name,
            servers.section: {"hosts": servers.named_hosts, **servers.credentials("--prefix=/service/test/")},
            "restapi": {"listen": api, "connect_address": api},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"postgresql": {"use_pg_rewind": True}}},
            "postgresql": {
                "listen": database,
                "connect_address": database,
                "bin_dir": str(BINARIES),
                "data_dir": str(self._directory / "data"),
                "pgpass": str(self._directory / "pgpass"),
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                "parameters": {"unix_socket_directories": ""},
            },
        }
        (self._directory / "patroni.yml").write_text(json.dumps(config))
        self.start()

    def start(self) -> None:
        with self._log.open("a") as log:
            self._process = subprocess.Popen(
                [*UNPRIVILEGED, "patroni", "patroni.yml"], cwd=self._directory, stdout=log, stderr=log, group=self.group
            )

    def kill(self) -> None:
        kill_tree(self._process, self._directory)

    def control(self, *arguments: str) -> None:
        command = ["patronictl", "--config-file=patroni.yml", *arguments, "--force"]
        subprocess.run(command, cwd=self._directory, check=True, stdout=subprocess.DEVNULL)

    def query(self, sql: str) -> Any:
        """The first value of the result, or None after any error."""
        target = f"host=127.0.0.1 port={self._port} user=postgres connect_timeout=10"
        with suppress(psycopg2.Error), closing(psycopg2.connect(target)) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(sql)
            return cursor.fetchall()[0][0]
        return None

    def is_primary(self) -> bool:
        return bool(self.query("SELECT NOT pg_is_in_recovery()"))

    def logged(self, text: str) -> int:
        return self._log.read_text().lower().count(text)


class Databases:
    def __init__(self, directory: Path, servers: Servers) -> None:
        self.members = [Member(number, directory, servers) for number in SEATS]
        # The members that were seen as primaries at the same time.
        self.overlaps: list[list[str]] = []
        self.samples = 0
        self._stopped = threading.Event()
        threading.Thread(target=self._sample, daemon=True).start()

    def _sample(self) -> None:
        while not self._stopped.wait(POLL):
            primaries = self.primaries()
            # The queries are not simultaneous, so the first must still be a primary after the others.
            if len(primaries) > 1 and primaries[0].is_primary():
                self.overlaps.append([member.name for member in primaries])
            self.samples += 1

    def primaries(self) -> list[Member]:
        return [member for member in self.members if member.is_primary()]

    def successor_of(self, former: Member) -> Member:
        return wait_for(lambda: [member for member in self.primaries() if member is not former])[0]

    def settle(self) -> Member:
        """Returns the primary once both replicas stream from it."""
        streams = "SELECT count(*) = 2 FROM pg_stat_replication WHERE replay_lsn = pg_current_wal_lsn()"
        return wait_for(lambda: [member for member in self.members if member.query(streams)])[0]

    def stop(self) -> None:
        self._stopped.set()
        for member in self.members:
            member.kill()
