# Three secured nodes with a volume each. The profile `brokers` adds three brokers with the example cluster, and
# `monitoring` adds Prometheus and Grafana. docs/guides/compose.md says how to call the cluster and open the console.
#
# Each container sees only its own keys, which needs Docker Engine 26 or later.
name: evenkeel

x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

# Only `init` builds the image: several builds of one tag would race.
x-container: &container
  <<: *confined
  image: evenkeel
  pull_policy: never
  # A shell that is process 1 would ignore Ctrl-C and `docker compose stop`.
  init: true

# The image's health check is for nodes.
x-task: &task
  <<: *container
  healthcheck: { disable: true }

x-admin: &admin
  <<: *task
  environment:
    EVENKEEL_ENDPOINTS: n1:7401,n2:7401,n3:7401
    EVENKEEL_CA: /etc/evenkeel/ca.crt
    EVENKEEL_TOKEN_FILE: /etc/evenkeel/admin.token
  volumes: ['secrets:/etc/evenkeel:ro']

x-keys: &keys
  type: volume
  source: secrets
  target: /etc/evenkeel
  read_only: true

# A node's command line never changes: `--initial-cluster-state new` is ignored on a volume that has a state.
x-node: &node
  <<: *container
  depends_on: { init: { condition: service_completed_successfully } }
  restart: unless-stopped
  # Longer than a leader takes to hand over.
  stop_grace_period: 20s
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - "fetch('http://127.0.0.1:7401/livez').then((r) => process.exit(r.ok ? 0 : 1), () => process.exit(1))"
    interval: 5s
    timeout: 3s
    start_period: 10s
    retries: 3

x-broker: &broker
  <<: *task
  profiles: [brokers]
  depends_on:
    client-keys: { condition: service_completed_successfully }
    example: { condition: service_completed_successfully }
  restart: unless-stopped
  # Longer than a broker may take to hand its leaderships over.
  stop_grace_period: 30s
  environment:
    EVENKEEL_ENDPOINTS: n1:7401,n2:7401,n3:7401
    EVENKEEL_CA: /etc/evenkeel/ca.crt
    EVENKEEL_CERT: /etc/evenkeel/tls.crt
    EVENKEEL_KEY: /etc/evenkeel/tls.key

services:
  # Makes a CA, the certificates of the nodes and an admin token, once.
  init:
    <<: *task
    build: .
    command:
      - security
      - init
      - --dir=/etc/evenkeel
      - --cluster-id=compose
      - --members=n1=n1:7501,n2=n2:7501,n3=n3:7501
    network_mode: none
    volumes: ['secrets:/etc/evenkeel']
  n1:
    <<: *node
    command:
      - serve
      - --node-id=n1
      - --cluster-id=compose
      - --members=n1=n1:7501,n2=n2:7501,n3=n3:7501
      - --listen=0.0.0.0:7401
      - --peer-listen=0.0.0.0:7501
      - --data-dir=/var/lib/evenkeel
      - --initial-cluster-state=new
      - --tls-dir=/etc/evenkeel
      - --admin-verifier-file=/etc/evenkeel/admin.verifier
    ports: ['127.0.0.1:7401:7401']
    volumes:
      - n1:/var/lib/evenkeel
      - { <<: *keys, volume: { subpath: member/n1, nocopy: true } }
  n2:
    <<: *node
    command:
      - serve
      - --node-id=n2
      - --cluster-id=compose
      - --members=n1=n1:7501,n2=n2:7501,n3=n3:7501
      - --listen=0.0.0.0:7401
      - --peer-listen=0.0.0.0:7501
      - --data-dir=/var/lib/evenkeel
      - --initial-cluster-state=new
      - --tls-dir=/etc/evenkeel
      - --admin-verifier-file=/etc/evenkeel/admin.verifier
    ports: ['127.0.0.1:7402:7401']
    volumes:
      - n2:/var/lib/evenkeel
      - { <<: *keys, volume: { subpath: member/n2, nocopy: true } }
  n3:
    <<: *node
    command:
      - serve
      - --node-id=n3
      - --cluster-id=compose
      - --members=n1=n1:7501,n2=n2:7501,n3=n3:7501
      - --listen=0.0.0.0:7401
      - --peer-listen=0.0.0.0:7501
      - --data-dir=/var/lib/evenkeel
      - --initial-cluster-state=new
      - --tls-dir=/etc/evenkeel
      - --admin-verifier-file=/etc/evenkeel/admin.verifier
    ports: ['127.0.0.1:7403:7401']
    volumes:
      - n3:/var/lib/evenkeel
      - { <<: *keys, volume: { subpath: member/n3, nocopy: true } }

  # The command line, as an admin: docker compose run --rm cli cluster status
  cli:
    <<: *admin
    profiles: [cli]

  # Renews the certificates of the brokers, their client and Prometheus at each start.
  client-keys:
    <<: *task
    profiles: [brokers, monitoring]
    depends_on: { init: { condition: service_completed_successfully } }
    entrypoint: [sh, -ec]
    command:
      - |
        for name in broker/b1 broker/b2 broker/b3; do
          evenkeel security issue "$$name" --dir /etc/evenkeel --valid-for 365d --copy-tls
        done
        for name in operate/cli view/prometheus; do
          evenkeel security issue "$$name" --dir /etc/evenkeel --valid-for 365d
        done
        # Prometheus runs as another user. The directories above this one stay closed.
        chmod -R a+rX /etc/evenkeel/view/prometheus
    network_mode: none
    volumes: ['secrets:/etc/evenkeel']

  example:
    <<: *admin
    profiles: [brokers]
    depends_on: [n1, n2, n3]
    entrypoint: [sh, -ec]
    command:
      - |
        # Waits for a quorum. If none comes, the next command says why.
        for attempt in $$(seq 30); do
          evenkeel resource list > /dev/null 2>&1 && break
          sleep 1
        done
        brokers=$$(evenkeel broker list -o name)
        resources=$$(evenkeel resource list -o name)
        if [ -z "$$brokers$$resources" ]; then
          evenkeel import -f examples/lopsided.json
        else
          echo 'the cluster is not empty, so nothing is imported'
        fi
  b1:
    <<: *broker
    command: broker run --id=b1 --cluster-id=compose --listen=b1:7601 --data-dir=/var/lib/evenkeel --tls-dir=/etc/evenkeel
    volumes:
      - b1:/var/lib/evenkeel
      - { <<: *keys, volume: { subpath: broker/b1, nocopy: true } }
  b2:
    <<: *broker
    command: broker run --id=b2 --cluster-id=compose --listen=b2:7601 --data-dir=/var/lib/evenkeel --tls-dir=/etc/evenkeel
    volumes:
      - b2:/var/lib/evenkeel
      - { <<: *keys, volume: { subpath: broker/b2, nocopy: true } }
  b3:
    <<: *broker
    command: broker run --id=b3 --cluster-id=compose --listen=b3:7601 --data-dir=/var/lib/evenkeel --tls-dir=/etc/evenkeel
    volumes:
      - b3:/var/lib/evenkeel
      - { <<: *keys, volume: { subpath: broker/b3, nocopy: true } }

  prometheus:
    <<: *confined
    profiles: [monitoring]
    image: prom/prometheus:v3.5.0
    depends_on: { client-keys: { condition: service_completed_successfully } }
    restart: unless-stopped
    ports: ['127.0.0.1:9090:9090']
    volumes:
      - prometheus:/prometheus
      - ./deploy/compose/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - { <<: *keys, volume: { subpath: view/prometheus, nocopy: true } }
  grafana:
    <<: *confined
    profiles: [monitoring]
    image: grafana/grafana:12.3.1
    depends_on: [prometheus]
    restart: unless-stopped
    # Everybody may look, and nobody can log in.
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_AUTH_BASIC_ENABLED: 'false'
      GF_AUTH_DISABLE_LOGIN_FORM: 'true'
      GF_ANALYTICS_REPORTING_ENABLED: 'false'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/evenkeel.json
    ports: ['127.0.0.1:3000:3000']
    tmpfs: [/tmp]
    volumes:
      - grafana:/var/lib/grafana
      - ./deploy/compose/grafana-datasources.yml:/etc/grafana/provisioning/datasources/evenkeel.yml:ro
      - ./deploy/compose/grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/evenkeel.yml:ro
      - ./deploy/grafana:/etc/grafana/dashboards:ro

volumes:
  secrets:
  n1:
  n2:
  n3:
  b1:
  b2:
  b3:
  prometheus:
  grafana:
