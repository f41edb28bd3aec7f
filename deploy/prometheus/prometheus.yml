# Scrapes the three nodes of "coordd local". Replace the targets with your nodes' http-addr.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: coordd
    static_configs:
      - targets: ["127.0.0.1:9379", "127.0.0.1:9380", "127.0.0.1:9381"]
