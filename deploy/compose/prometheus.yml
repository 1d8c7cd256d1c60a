# Scrapes the nodes of docker-compose.yml, with a certificate of the role `view`.
global:
  scrape_interval: 5s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: evenkeel
    scheme: https
    tls_config:
      ca_file: /etc/evenkeel/ca.crt
      cert_file: /etc/evenkeel/tls.crt
      key_file: /etc/evenkeel/tls.key
    static_configs:
      - targets: ['n1:7401', 'n2:7401', 'n3:7401']
