# Three nodes, a volume each. The command line never changes: `--initial-cluster-state new` forms a group only while
# every member says that it has no state, and is ignored on a volume that has.
#
# `init` makes a CA, the members' certificates and an admin token once. Each node sees only its own keys, which needs
# Docker Engine 26 or later. To call the cluster:
#
#   docker compose cp init:/etc/evenkeel/ca.crt . && docker compose cp init:/etc/evenkeel/admin.token .
#   evenkeel cluster status --ca ca.crt --token-file admin.token
name: evenkeel

x-container: &container
  build: .
  image: evenkeel
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

x-keys: &keys
  type: volume
  source: secrets
  target: /etc/evenkeel
  read_only: true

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

services:
  init:
    <<: *container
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

volumes:
  secrets:
  n1:
  n2:
  n3:
