# For `promtool test rules`: a healthy cluster must not hide the trouble of another.
rule_files: [../../../../packaging/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="paxoskv",cluster="good"}', values: 1+0x15 }
      - { series: 'paxoskv_quorum{job="paxoskv",cluster="good"}', values: 1+0x15 }
      - { series: 'paxoskv_seats_up{job="paxoskv",cluster="good"}', values: 5+0x15 }
      - { series: 'paxoskv_cluster_size{job="paxoskv",cluster="good"}', values: 5+0x15 }
      - { series: 'paxoskv_store_bytes{job="paxoskv",cluster="good"}', values: 100+0x15 }
      - { series: 'paxoskv_quota_bytes{job="paxoskv",cluster="good"}', values: 0+0x15 }
      - { series: 'paxoskv_certificate_expiry_timestamp_seconds{cluster="good"}', values: 2000000+0x15 }
      - { series: 'up{job="paxoskv",cluster="gone"}', values: 0+0x15 }
      - { series: 'paxoskv_quorum{job="paxoskv",cluster="bad"}', values: 0+0x15 }
      - { series: 'paxoskv_seats_up{job="paxoskv",cluster="bad"}', values: 2+0x15 }
      - { series: 'paxoskv_cluster_size{job="paxoskv",cluster="bad"}', values: 3+0x15 }
      - { series: 'paxoskv_disk_stalled{job="paxoskv",cluster="bad"}', values: 1+0x15 }
      - { series: 'paxoskv_differing_keys{job="paxoskv",cluster="bad"}', values: 20+0x15 }
      - { series: 'paxoskv_store_bytes{job="paxoskv",cluster="bad"}', values: 100+0x15 }
      - { series: 'paxoskv_quota_bytes{job="paxoskv",cluster="bad"}', values: 100+0x15 }
      - { series: 'paxoskv_certificate_expiry_timestamp_seconds{cluster="bad"}', values: 86400+0x15 }
      - { series: 'paxoskv_seat_quota_bytes{job="paxoskv",cluster="bad"}', values: 50+0x15 }
      - { series: 'paxoskv_certificate_valid{cluster="bad"}', values: 0+0x15 }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{cluster="bad"}', value: 9 } # All but NotScraped.
          - { labels: '{cluster="gone"}', value: 2 } # NoQuorum and NotScraped.
