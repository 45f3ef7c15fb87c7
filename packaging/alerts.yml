# alerts.yml
groups:
  - name: paxoskv
    rules:
      - alert: NoQuorum
        expr: max(paxoskv_quorum) < 1 or absent(paxoskv_quorum)
        for: 30s
        annotations:
          summary: No node sees a quorum, so writes are unavailable. Restart or reconnect the missing seats.
      - alert: SeatDown
        expr: max(paxoskv_seats_up) < max(paxoskv_cluster_size)
        for: 10m
        annotations:
          summary: A seat is down. Another failure may cost the quorum.
      - alert: NotScraped
        expr: up{job="paxoskv"} == 0
        for: 5m
        annotations:
          summary: Prometheus cannot scrape a node. It is down, or rejects the pass (access token).
