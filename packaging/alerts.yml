# alerts.yml
# Nodes belong to one cluster if their labels job, namespace and cluster are equal.
groups:
  - name: paxoskv
    rules:
      - alert: NoQuorum
        expr: >
          max by (job, namespace, cluster) (paxoskv_quorum or 0 * up{job=~".*paxoskv.*"}) < 1
          or absent(paxoskv_quorum or up{job=~".*paxoskv.*"})
        for: 30s
        annotations:
          summary: No node sees a quorum, so writes are unavailable. Check the seats' processes, links and disks.
      - alert: SeatDown
        expr: >
          max by (job, namespace, cluster) (paxoskv_seats_up)
          < max by (job, namespace, cluster) (paxoskv_cluster_size)
        for: 10m
        annotations:
          summary: A seat is down. Another failure may cost the quorum.
      - alert: NotScraped
        expr: up{job=~".*paxoskv.*"} == 0
        for: 5m
        annotations:
          summary: Prometheus cannot scrape a node. It is down, or its certificate or the pass (access token) is bad.
      - alert: DiskStalled
        expr: paxoskv_disk_stalled == 1
        for: 30s
        annotations:
          summary: A write to a seat's disk hangs or waits for space, so the seat cannot vote.
      - alert: SeatShortOfSpace
        expr: paxoskv_store_bytes / (paxoskv_seat_quota_bytes < paxoskv_quota_bytes) > 0.8
        for: 1m
        annotations:
          summary: A seat's disk is nearly full. The cluster goes on, but may not survive another failure.
      - alert: StoresDiffer
        expr: max by (job, namespace, cluster) (paxoskv_differing_keys) > 0
        annotations:
          summary: Seats have decided differently, because a disk lost durable writes. Run `paxoskv check`.
      - alert: ClocksDiffer
        expr: max by (job, namespace, cluster) (paxoskv_clock_skew_seconds) > 5
        for: 1m
        annotations:
          summary: The seats' clocks differ, so keys can expire at the wrong time. Their logs name the seat.
      - alert: StoreAlmostFull
        expr: max by (job, namespace, cluster) (paxoskv_store_bytes / (paxoskv_quota_bytes > 0)) > 0.8
        for: 10m
        annotations:
          summary: The store has used 80 % of its quota. `paxoskv status` names the seat and the remedy.
      - alert: StoreFull
        expr: max by (job, namespace, cluster) (paxoskv_store_bytes / (paxoskv_quota_bytes > 0)) > 0.98
        for: 30s
        annotations:
          summary: The store is at its quota, beyond which writes that add data fail. Run `paxoskv status`.
      - alert: CertificateExpiring
        expr: paxoskv_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        annotations:
          summary: A node's certificate, or that of its issuer, expires within 14 days.
      - alert: CertificateInvalid
        expr: paxoskv_certificate_valid == 0
        for: 1m
        annotations:
          summary: Clients will reject a node's certificate, or the node cannot reload it. Its log says why.
