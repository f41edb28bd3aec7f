# Scrapes the members of all pools whose keys start with svc:.
# doc: prometheus
scrape_configs:
  - job_name: services
    http_sd_configs:
      - url: http://10.0.0.1:9379/api/targets
        refresh_interval: 10s
        basic_auth: {username: prometheus, password_file: coordd-password}
    relabel_configs:
      - {source_labels: [__meta_coordd_service], target_label: job}
# end
