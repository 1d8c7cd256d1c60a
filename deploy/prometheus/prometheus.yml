# Scrapes the cluster that `evenkeel dev` starts. Put your own nodes under `targets`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: evenkeel
    static_configs:
      - targets: ['127.0.0.1:7401', '127.0.0.1:7402', '127.0.0.1:7403']
    # A secured cluster also needs these, with a token of the role `view`:
    # scheme: https
    # tls_config: { ca_file: ca.crt }
    # authorization: { credentials_file: prometheus.token }
