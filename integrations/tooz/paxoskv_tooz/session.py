"""TTL sessions."""

from .client import Client, duration


class Session:
    def __init__(self, client: Client, ttl: float) -> None:
        self._client = client
        self.id: str = client.request("POST", "sessions", {"ttl": duration(ttl)}).require()["session"]

    def renew(self) -> bool:
        """Returns False if the session has ended."""
        return self._client.request("PUT", f"sessions/{self.id}").ok

    def close(self) -> bool:
        """Returns False if the session had certainly ended before."""
        response = self._client.request("DELETE", f"sessions/{self.id}")
        return response.ok or response.is_repeat
