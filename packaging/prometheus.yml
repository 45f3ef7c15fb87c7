# prometheus.yml
global:
  scrape_interval: 10s
  evaluation_interval: 10s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: paxoskv
    static_configs:
      - targets: ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"]
        labels: { cluster: default }
    # If the cluster has a secret:
    # authorization:
    #   credentials_file: paxoskv.pass
