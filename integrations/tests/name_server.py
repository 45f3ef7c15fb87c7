"""The only name server of the tests' namespaces."""

import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

from servers import SEATS, address, host_name

ADDRESS = "127.0.0.53"
LONGEST_QUERY = 512


class NameServer:
    def __init__(self, directory: Path) -> None:
        self.records = {host_name(seat): [address(seat)] for seat in SEATS}
        self._is_silent = False
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind((ADDRESS, 53))
        # Without an answer, a lookup takes a minute.
        (directory / "resolv.conf").write_text(f"nameserver {ADDRESS}\noptions timeout:20 attempts:3\n")
        subprocess.run(["mount", "--bind", directory / "resolv.conf", "/etc/resolv.conf"], check=True)
        threading.Thread(target=self._serve, daemon=True).start()

    @contextmanager
    def silent(self) -> Iterator[None]:
        self._is_silent = True
        try:
            yield
        finally:
            self._is_silent = False

    def _serve(self) -> None:
        while True:
            packet, client = self._socket.recvfrom(LONGEST_QUERY)
            if self._is_silent:
                continue
            response = dns.message.make_response(dns.message.from_wire(packet), recursion_available=True)
            (question,) = response.question
            addresses = self.records.get(question.name.to_text(omit_final_dot=True))
            if not addresses:
                response.set_rcode(dns.rcode.NXDOMAIN)
            elif question.rdtype == dns.rdatatype.A:
                response.answer.append(dns.rrset.from_text(question.name, 0, "IN", "A", *addresses))
            self._socket.sendto(response.to_wire(want_shuffle=False), client)
