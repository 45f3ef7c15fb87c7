"""A proxy that refuses some requests with the responses of an older release."""

import json
import re
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import urllib3

from servers import Servers, address

# For each pattern of a request line, the status and the detail.
Refusals = dict[str, tuple[int, str]]

OF_25931697: Refusals = {
    "consistent=": (400, "Failed to deserialize query string: consistent: unknown field `consistent`"),
    "request=": (400, "Failed to deserialize query string: request: unknown field `request`"),
    "PUT .*ttl=": (400, "Failed to deserialize query string: ttl: unknown field `ttl`"),
    "DELETE /v1/keys": (405, "method not allowed for this path (DELETE /v1/keys)"),
}


@contextmanager
def older_node(servers: Servers, refusals: Refusals) -> Iterator[str]:
    """Yields its host, and checks that it has refused a request."""
    certificate = str(servers.directory / "node.pem")
    pool = urllib3.PoolManager(ca_certs=certificate, retries=False)
    refused: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def respond(self) -> None:
            status, body = self.result(self.rfile.read(int(self.headers.get("Content-Length", 0))))
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def result(self, body: bytes) -> tuple[int, bytes]:
            for pattern, (status, detail) in refusals.items():
                if re.search(pattern, self.requestline):
                    refused.append(pattern)
                    return status, json.dumps({"status": status, "code": "InvalidArgument", "detail": detail}).encode()
            url = f"https://{servers.hosts[0]}{self.path}"
            answer = pool.request(self.command, url, body=body, headers=dict(self.headers))
            return answer.status, answer.data

        do_GET = do_PUT = do_POST = do_DELETE = respond

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, servers.directory / "node.key")
    with pool, ThreadingHTTPServer((address(1), 0), Handler) as proxy:
        proxy.socket = tls.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield f"{address(1)}:{proxy.server_port}"
        finally:
            proxy.shutdown()
    assert refused
