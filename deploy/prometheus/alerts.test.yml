# promtool test rules deploy/prometheus/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a killed broker
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x90
      - series: evenkeel_broker_missing{job="evenkeel",node="n1",broker="b2"}
        values: 0x4 1x9 0x10
    alert_rule_test:
      - { alertname: EvenkeelBrokerDown, eval_time: 4m, exp_alerts: [] }
      - { alertname: EvenkeelBrokerDown, eval_time: 16m, exp_alerts: [] }
      - alertname: EvenkeelBrokerDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b2 }
            exp_annotations:
              summary: 'Broker b2 is gone and still has copies'
              description: 'Start it. `evenkeel cluster health` says when its copies are replaced.'
              runbook_url: docs/guides/brokers.md#a-broker-died

  - name: an overloaded broker, but not one that only a stale node reports
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x40
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 0x40
      - series: evenkeel_broker_overloaded{job="evenkeel",node="n1",broker="b1"}
        values: 1x40
      - series: evenkeel_broker_overloaded{job="evenkeel",node="n2",broker="b2"}
        values: 1x40
    alert_rule_test:
      - { alertname: EvenkeelBrokerOverloaded, eval_time: 29m, exp_alerts: [] }
      - alertname: EvenkeelBrokerOverloaded
        eval_time: 31m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b1 }
            exp_annotations:
              summary: 'Broker b1 has far more than its fair share of the load'
              description: 'Run `evenkeel placement levels --by load` to see the hottest shards.'
              runbook_url: docs/guides/load.md#a-broker-is-overloaded

  - name: a lost leader, but not an election
    interval: 1m
    input_series:
      - series: evenkeel_raft_has_leader{job="evenkeel",node="n1"}
        values: 1 0 1 1 0x5
    alert_rule_test:
      - { alertname: EvenkeelNoLeader, eval_time: 1m, exp_alerts: [] }
      - { alertname: EvenkeelNoLeader, eval_time: 2m, exp_alerts: [] }
      - alertname: EvenkeelNoLeader
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical, node: n1 }
            exp_annotations:
              summary: 'Node n1 knows no Raft leader'
              description: 'Start or reconnect members until a majority runs.'
              runbook_url: docs/guides/backup.md#the-quorum-is-lost

  - name: an unserved shard, but not a hand-over
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x90
      - series: evenkeel_shards{job="evenkeel",node="n1",condition="unserved"}
        values: 0x9 1x10
      - series: evenkeel_shards{job="evenkeel",node="n1",condition="handing_over"}
        values: 2x9 1x10
    alert_rule_test:
      - { alertname: EvenkeelShardsUnserved, eval_time: 9m, exp_alerts: [] }
      - alertname: EvenkeelShardsUnserved
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'Some shards have no serving leader'
              description: '`evenkeel cluster health` names the cause, and what to do.'
              runbook_url: docs/guides/troubleshooting.md#a-shard-is-not-served

  - name: a failing drain, but not one failed move
    interval: 1m
    input_series:
      - series: evenkeel_broker_draining{job="evenkeel",node="n1",broker="b2"}
        values: 1x30
      - series: evenkeel_broker_copies{job="evenkeel",node="n1",broker="b2"}
        values: 4x30
      - series: evenkeel_placement_moves_total{job="evenkeel",node="n1",reason="drain",result="abandoned"}
        values: 0x4 1x9 2+1x10
    alert_rule_test:
      - { alertname: EvenkeelDrainFailing, eval_time: 14m, exp_alerts: [] }
      - alertname: EvenkeelDrainFailing
        eval_time: 18m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b2 }
            exp_annotations:
              summary: 'Moves keep failing while b2 drains'
              description: '`evenkeel cluster health` names the destination. Check its log.'
              runbook_url: docs/guides/rebalancing.md#when-moves-fail

  - name: a drain that stands still, but not a slow one
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x90
      - series: evenkeel_broker_draining{job="evenkeel",node="n1",broker="b2"}
        values: 1x90
      - series: evenkeel_broker_copies{job="evenkeel",node="n1",broker="b2"}
        values: 40-1x30 10x59
    alert_rule_test:
      - { alertname: EvenkeelDrainStalled, eval_time: 30m, exp_alerts: [] }
      - alertname: EvenkeelDrainStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b2 }
            exp_annotations:
              summary: 'No copy has left the draining broker b2 for 15 minutes'
              description: 'Run `evenkeel placement plan` to see what the drain waits for.'
              runbook_url: docs/guides/troubleshooting.md#why-does-nothing-move

  - name: a stuck hand-over, but not a long series of them
    interval: 1m
    input_series:
      - series: evenkeel_placement_handing_over{job="evenkeel",node="n1"}
        values: 1x40
      - series: evenkeel_placement_moves_total{job="evenkeel",node="n1",reason="balance",result="finished"}
        values: 0+5x20 100x19
    alert_rule_test:
      - { alertname: EvenkeelHandOverStuck, eval_time: 20m, exp_alerts: [] }
      - alertname: EvenkeelHandOverStuck
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'Some shards wait for their leader to open or release them'
              description: '`evenkeel cluster health` names the broker. Check its log.'
              runbook_url: docs/guides/brokers.md#unresponsive-brokers

  - name: the nodes stop one after the other
    interval: 1m
    input_series:
      - series: up{job="evenkeel",instance="n1:7401"}
        values: 1x4 0x20
      - series: up{job="evenkeel",instance="n2:7401"}
        values: 1x14 0x10
      - series: up{job="evenkeel",instance="n3:7401"}
        values: 1x14 0x10
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x4 stale
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 1x14 stale
      - series: evenkeel_raft_ready{job="evenkeel",node="n3"}
        values: 1x14 stale
    promql_expr_test:
      - expr: &firing count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="EvenkeelNodeDown",severity="warning"}', value: 1 }
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="EvenkeelNodeDown",severity="warning"}', value: 3 }
          - { labels: '{alertname="EvenkeelClusterDown",severity="critical"}', value: 1 }

  - name: a node that answers without a quorum, but not an election
    interval: 1m
    input_series:
      - series: up{job="evenkeel",instance="n1:7401"}
        values: 1x20
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1 0 1 1 0x16
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="EvenkeelClusterDown",severity="critical"}', value: 1 }

  - name: one target vanishes, and then the others
    interval: 1m
    input_series:
      - series: up{job="evenkeel",instance="n1:7401"}
        values: 1x4 stale
      - series: up{job="evenkeel",instance="n2:7401"}
        values: 1x19 stale
      - series: up{job="evenkeel",instance="n3:7401"}
        values: 1x19 stale
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 1x19 stale
      - series: evenkeel_raft_voters{job="evenkeel",node="n2"}
        values: 3x19 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="EvenkeelMemberNotScraped",severity="warning"}', value: 1 }
      - expr: *firing
        eval_time: 27m
        exp_samples:
          - { labels: '{alertname="EvenkeelTargetsMissing",severity="critical"}', value: 1 }

  - name: a stale node hides nothing
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 0x70
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 1x70
      - series: evenkeel_placement_handing_over{job="evenkeel",node="n1"}
        values: 0x70
      - series: evenkeel_placement_handing_over{job="evenkeel",node="n2"}
        values: 1x70
      - series: evenkeel_shards_lacking_copies{job="evenkeel",node="n1"}
        values: 0x70
      - series: evenkeel_shards_lacking_copies{job="evenkeel",node="n2"}
        values: 1x70
      - series: evenkeel_placement_below_min_in_sync{job="evenkeel",node="n1"}
        values: 0x70
      - series: evenkeel_placement_below_min_in_sync{job="evenkeel",node="n2"}
        values: 1x70
      - series: evenkeel_placement_paused{job="evenkeel",node="n1"}
        values: 0x70
      - series: evenkeel_placement_paused{job="evenkeel",node="n2"}
        values: 1x70
    promql_expr_test:
      - expr: *firing
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="EvenkeelHandOverStuck",severity="critical"}', value: 1 }
          - { labels: '{alertname="EvenkeelUnderReplicated",severity="warning"}', value: 1 }
          - { labels: '{alertname="EvenkeelBelowMinInSync",severity="critical"}', value: 1 }
          - { labels: '{alertname="EvenkeelLeftPaused",severity="warning"}', value: 1 }

  - name: a stale node raises only its own alert
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 0x70
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 1x70
      - series: evenkeel_raft_has_leader{job="evenkeel",node="n1"}
        values: 1x70
      - series: evenkeel_placement_handing_over{job="evenkeel",node="n1"}
        values: 1x70
      - series: evenkeel_placement_handing_over{job="evenkeel",node="n2"}
        values: 0x70
      - series: evenkeel_shards_lacking_copies{job="evenkeel",node="n1"}
        values: 1x70
      - series: evenkeel_shards_lacking_copies{job="evenkeel",node="n2"}
        values: 0x70
      - series: evenkeel_placement_below_min_in_sync{job="evenkeel",node="n1"}
        values: 1x70
      - series: evenkeel_placement_below_min_in_sync{job="evenkeel",node="n2"}
        values: 0x70
      - series: evenkeel_placement_paused{job="evenkeel",node="n1"}
        values: 1x70
      - series: evenkeel_placement_paused{job="evenkeel",node="n2"}
        values: 0x70
      - series: evenkeel_state_bytes{job="evenkeel",node="n1"}
        values: 90x70
      - series: evenkeel_state_max_bytes{job="evenkeel",node="n1"}
        values: 100x70
    promql_expr_test:
      - expr: *firing
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="EvenkeelNodeBehind",severity="warning"}', value: 1 }

  - name: certificates with 30 days, 10 days, one day and no time left, and a node without TLS
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x20
      - series: evenkeel_certificate_expiry_timestamp_seconds{job="evenkeel",node="n1"}
        values: 2592000x20
      - series: evenkeel_certificate_expiry_timestamp_seconds{job="evenkeel",node="n2"}
        values: 864000x20
      - series: evenkeel_certificate_expiry_timestamp_seconds{job="evenkeel",node="n3"}
        values: 86400x20
      - series: evenkeel_certificate_expiry_timestamp_seconds{job="evenkeel",node="n4"}
        values: 60x20
      - series: evenkeel_certificate_expiry_timestamp_seconds{job="evenkeel",node="n5"}
        values: 0x20
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="EvenkeelCertificateExpiresSoon",severity="warning"}', value: 1 }
          - { labels: '{alertname="EvenkeelCertificateExpiresNow",severity="critical"}', value: 2 }

  - name: kept copies and refused brokers, which only a node that is up to date may report
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x20
      - series: evenkeel_state_kept_copies{job="evenkeel",node="n1"}
        values: 0x4 2x4 0x10
      - series: evenkeel_state_refused_stores{job="evenkeel",node="n1"}
        values: 0x4 1x4 0x10
      - series: evenkeel_state_kept_copies{job="evenkeel",node="n2"}
        values: 2x20
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="EvenkeelBrokersRefused",severity="critical"}', value: 1 }
          - { labels: '{alertname="EvenkeelRecordsKeptAside",severity="warning"}', value: 1 }
      - expr: *firing
        eval_time: 15m
        exp_samples: []

  # n1 serves a backup at 20 h and restarts at 22 h. n2 serves one at 44 h and is gone at 45 h.
  - name: backups through different nodes that then restart
    interval: 5m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x900
      - series: evenkeel_backup_last_timestamp_seconds{job="evenkeel",node="n1"}
        values: 0x239 72000x23 0x636
      - series: evenkeel_backup_last_timestamp_seconds{job="evenkeel",node="n2"}
        values: 0x527 158400x11 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 40h
        exp_samples: []
      - expr: *firing
        eval_time: 69h
        exp_samples: []
      - expr: *firing
        eval_time: 72h
        exp_samples:
          - { labels: '{alertname="EvenkeelBackupTooOld",severity="warning"}', value: 1 }

  - name: a cluster that has never had a backup
    interval: 5m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x360
      - series: evenkeel_backup_last_timestamp_seconds{job="evenkeel",node="n1"}
        values: 0x360
    promql_expr_test:
      - expr: *firing
        eval_time: 28h
        exp_samples:
          - { labels: '{alertname="EvenkeelBackupTooOld",severity="warning"}', value: 1 }
