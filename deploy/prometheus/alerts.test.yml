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
              runbook_url: docs/guides/health.md#brokers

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
              runbook_url: docs/guides/health.md#load

  - name: a slow follower and an outlier among workers, but not for a moment
    interval: 1m
    input_series:
      - series: evenkeel_broker_follower_slow{job="evenkeel",node="n1",broker="b1"}
        values: 1x10
      - series: evenkeel_broker_follower_slow{job="evenkeel",node="n1",broker="b2"}
        values: 0x4 1 1 0x4
      - series: evenkeel_broker_outlier{job="evenkeel",node="n1",broker="w1"}
        values: 1x10
      - series: evenkeel_broker_outlier{job="evenkeel",node="n2",broker="w1"}
        values: 0x10
    alert_rule_test:
      - { alertname: EvenkeelFollowerSlow, eval_time: 4m, exp_alerts: [] }
      - alertname: EvenkeelFollowerSlow
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b1 }
            exp_annotations:
              summary: 'Appends wait far longer for broker b1 than for the others'
              description: '`evenkeel broker list -o wide` shows the waits. Check its disk, CPU and network.'
              runbook_url: docs/guides/health.md#followers
      - alertname: EvenkeelWorkerOutlier
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: w1 }
            exp_annotations:
              summary: 'Worker w1 is far slower than its peers, or fails far more'
              description: '`evenkeel broker list -o wide` shows the figures. Read its log, and check its machine.'
              runbook_url: docs/guides/health.md#outliers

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
              runbook_url: docs/guides/health.md#leader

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
              runbook_url: docs/guides/health.md#leaders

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
              runbook_url: docs/guides/health.md#moves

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
              runbook_url: docs/guides/health.md#placement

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
              runbook_url: docs/guides/health.md#leaders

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

  - name: unusable TLS files
    interval: 1m
    input_series:
      - series: evenkeel_certificate_files_unusable{job="evenkeel",node="n1"}
        values: 0 1x6 0x15
    alert_rule_test:
      - { alertname: EvenkeelCertificateFilesUnusable, eval_time: 5m, exp_alerts: [] }
      - { alertname: EvenkeelCertificateFilesUnusable, eval_time: 8m, exp_alerts: [] }
      - alertname: EvenkeelCertificateFilesUnusable
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, node: n1 }
            exp_annotations:
              summary: 'The TLS files of n1 do not work, so the node could not start again'
              description: 'Replace the files before the node restarts. `evenkeel cluster health` says what is wrong.'
              runbook_url: docs/guides/health.md#certificates

  - name: an evicted broker, but not one that only a stale node reports
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 0x90
      - series: evenkeel_broker_evicted{job="evenkeel",node="n1",broker="b1"}
        values: 0 1x16 0x15
      - series: evenkeel_broker_evicted{job="evenkeel",node="n2",broker="b2"}
        values: 1x90
    alert_rule_test:
      - { alertname: EvenkeelBrokerEvicted, eval_time: 15m, exp_alerts: [] }
      - { alertname: EvenkeelBrokerEvicted, eval_time: 18m, exp_alerts: [] }
      - alertname: EvenkeelBrokerEvicted
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b1 }
            exp_annotations:
              summary: 'Broker b1 is evicted'
              description: 'Fix and readmit the broker, or remove it.'
              runbook_url: docs/guides/health.md#evicted

  - name: a broker's unhealthy disk, but not one that only a stale node reports
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 0x90
      - series: evenkeel_broker_disk_health{job="evenkeel",node="n1",broker="b1"}
        values: 0 1x6 0x15
      - series: evenkeel_broker_disk_health{job="evenkeel",node="n2",broker="b2"}
        values: 1x90
    alert_rule_test:
      - { alertname: EvenkeelBrokerDiskUnhealthy, eval_time: 5m, exp_alerts: [] }
      - { alertname: EvenkeelBrokerDiskUnhealthy, eval_time: 8m, exp_alerts: [] }
      - alertname: EvenkeelBrokerDiskUnhealthy
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b1 }
            exp_annotations:
              summary: 'Broker b1 reports a slow or failed disk'
              description: 'Check the disk. The broker gets no leaderships meanwhile.'
              runbook_url: docs/guides/health.md#storage

  - name: a broker over its cap, but not one that only a stale node reports
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n2"}
        values: 0x90
      - series: evenkeel_broker_copies_over_cap{job="evenkeel",node="n1",broker="b1"}
        values: 0 1x61 0x15
      - series: evenkeel_broker_copies_over_cap{job="evenkeel",node="n2",broker="b2"}
        values: 1x90
    alert_rule_test:
      - { alertname: EvenkeelBrokerOverCap, eval_time: 60m, exp_alerts: [] }
      - { alertname: EvenkeelBrokerOverCap, eval_time: 63m, exp_alerts: [] }
      - alertname: EvenkeelBrokerOverCap
        eval_time: 61m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning, broker: b1 }
            exp_annotations:
              summary: 'Broker b1 has more copies than its `maxShards`'
              description: 'If the copies have nowhere to go, add a broker or raise a cap.'
              runbook_url: docs/guides/health.md#settings

  - name: needed moves that are stopped, but not optional ones
    interval: 1m
    input_series:
      - series: evenkeel_placement_stopped_moves{job="evenkeel",node="n1",urgency="needed"}
        values: 0 1x61 0x15
      - series: evenkeel_placement_stopped_moves{job="evenkeel",node="n1",urgency="optional"}
        values: 1x90
    alert_rule_test:
      - { alertname: EvenkeelNeededMovesStopped, eval_time: 60m, exp_alerts: [] }
      - { alertname: EvenkeelNeededMovesStopped, eval_time: 63m, exp_alerts: [] }
      - alertname: EvenkeelNeededMovesStopped
        eval_time: 61m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Drains or re-replications have waited an hour for a pause or cancellation to end'
              description: '`evenkeel placement status` names the pause or cancellation. End it.'
              runbook_url: docs/guides/health.md#stops

  - name: the check twins, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="twins"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="twins"}
        values: 0 0 1x1 0x15
    alert_rule_test:
      - { alertname: EvenkeelTwinCluster, eval_time: 1m, exp_alerts: [] }
      - { alertname: EvenkeelTwinCluster, eval_time: 4m, exp_alerts: [] }
      - alertname: EvenkeelTwinCluster
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'Another cluster with the same id runs, so a shard can have two owners'
              description: '`evenkeel cluster health` names its nodes. Stop one of the two clusters.'
              runbook_url: docs/guides/health.md#twins

  - name: states that differ, even if only one scrape sees it
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="hashes"}
        values: 0 1 0x20
    alert_rule_test:
      - { alertname: EvenkeelStatesDiffer, eval_time: 1m, exp_alerts: [] }
      - { alertname: EvenkeelStatesDiffer, eval_time: 13m, exp_alerts: [] }
      - alertname: EvenkeelStatesDiffer
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'Two members have different states at the same index'
              description: 'Compare the hashes with `evenkeel cluster status`. Stop the member that differs, keep its directory, and replace the member.'
              runbook_url: docs/guides/health.md#hashes

  - name: the check tokens, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="tokens"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="tokens"}
        values: 0 0 1x5 0x15
    alert_rule_test:
      - { alertname: EvenkeelTokenExpiresSoon, eval_time: 5m, exp_alerts: [] }
      - { alertname: EvenkeelTokenExpiresSoon, eval_time: 8m, exp_alerts: [] }
      - alertname: EvenkeelTokenExpiresSoon
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'The token of a broker, or the last admin token, expires soon or has expired'
              description: '`evenkeel cluster health` names the tokens. Replace and revoke them.'
              runbook_url: docs/guides/health.md#tokens

  - name: the check restore, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="restore"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="restore"}
        values: 0 0 1x15 0x15
    alert_rule_test:
      - { alertname: EvenkeelRestoreUnfinished, eval_time: 15m, exp_alerts: [] }
      - { alertname: EvenkeelRestoreUnfinished, eval_time: 18m, exp_alerts: [] }
      - alertname: EvenkeelRestoreUnfinished
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Shards still wait for brokers after a restore'
              description: '`evenkeel cluster health` names the brokers. Start or evict them.'
              runbook_url: docs/guides/health.md#restore

  - name: the check lag, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="lag"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="lag"}
        values: 0 0 1x15 0x15
    alert_rule_test:
      - { alertname: EvenkeelCopiesLoseGround, eval_time: 15m, exp_alerts: [] }
      - { alertname: EvenkeelCopiesLoseGround, eval_time: 18m, exp_alerts: [] }
      - alertname: EvenkeelCopiesLoseGround
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Some copies fall further behind their leaders'
              description: '`evenkeel cluster health` names a copy. Raise the limits on copying, or slow the producers.'
              runbook_url: docs/guides/health.md#lag

  - name: the check unresponsive, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="unresponsive"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="unresponsive"}
        values: 0 0 1x5 0x15
    alert_rule_test:
      - { alertname: EvenkeelBrokerUnresponsive, eval_time: 5m, exp_alerts: [] }
      - { alertname: EvenkeelBrokerUnresponsive, eval_time: 8m, exp_alerts: [] }
      - alertname: EvenkeelBrokerUnresponsive
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'A broker does not confirm or drain its shards, and is not evicted'
              description: '`evenkeel cluster health` names the broker. Check its log, and restart or evict it.'
              runbook_url: docs/guides/health.md#unresponsive

  - name: the check workers, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="workers"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="workers"}
        values: 0 0 1x15 0x15
    alert_rule_test:
      - { alertname: EvenkeelWorkersFail, eval_time: 15m, exp_alerts: [] }
      - { alertname: EvenkeelWorkersFail, eval_time: 18m, exp_alerts: [] }
      - alertname: EvenkeelWorkersFail
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Handlers of workers fail, or the last worker of a resource has crashed'
              description: '`evenkeel cluster health` names the workers. Read their logs.'
              runbook_url: docs/guides/health.md#workers

  - name: the check addresses, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="addresses"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="addresses"}
        values: 0 0 1x2 0x15
    alert_rule_test:
      - { alertname: EvenkeelWorkersShareAddress, eval_time: 2m, exp_alerts: [] }
      - { alertname: EvenkeelWorkersShareAddress, eval_time: 5m, exp_alerts: [] }
      - alertname: EvenkeelWorkersShareAddress
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'Workers share an address, so requests cannot find their owner'
              description: '`evenkeel cluster health` names the workers. Give each an address of its own.'
              runbook_url: docs/guides/health.md#addresses

  - name: the check crashes, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="crashes"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="crashes"}
        values: 0 0 1x1 0x15
    alert_rule_test:
      - { alertname: EvenkeelWorkersCrash, eval_time: 1m, exp_alerts: [] }
      - { alertname: EvenkeelWorkersCrash, eval_time: 4m, exp_alerts: [] }
      - alertname: EvenkeelWorkersCrash
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Workers keep crashing'
              description: '`evenkeel cluster health` names the release and a worker. Read its log.'
              runbook_url: docs/guides/health.md#crashes

  - name: the check requests, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="requests"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="requests"}
        values: 0 0 1x2 0x15
    alert_rule_test:
      - { alertname: EvenkeelRequestsFail, eval_time: 2m, exp_alerts: [] }
      - { alertname: EvenkeelRequestsFail, eval_time: 5m, exp_alerts: [] }
      - alertname: EvenkeelRequestsFail
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'A worker is unreachable, cannot load keys or fails nearly all requests, or a rollout has halted'
              description: '`evenkeel cluster health` names the worker or release. Check its address and log, or roll back.'
              runbook_url: docs/guides/health.md#requests

  - name: the check alarms, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="alarms"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="alarms"}
        values: 0 0 1x2 0x15
    alert_rule_test:
      - { alertname: EvenkeelAlarmsOverdue, eval_time: 2m, exp_alerts: [] }
      - { alertname: EvenkeelAlarmsOverdue, eval_time: 5m, exp_alerts: [] }
      - alertname: EvenkeelAlarmsOverdue
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Alarms of a service are overdue'
              description: '`evenkeel cluster health` names the worker and the hash of a key. Read its log.'
              runbook_url: docs/guides/health.md#alarms

  - name: the check moves, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="moves"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="moves"}
        values: 0 0 1x15 0x15
    alert_rule_test:
      - { alertname: EvenkeelMovesFail, eval_time: 15m, exp_alerts: [] }
      - { alertname: EvenkeelMovesFail, eval_time: 18m, exp_alerts: [] }
      - alertname: EvenkeelMovesFail
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Moves keep failing'
              description: '`evenkeel cluster health` names a shard or broker. Check the log of that broker.'
              runbook_url: docs/guides/health.md#moves

  - name: the check placement, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="placement"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="placement"}
        values: 0 0 1x30 0x15
    alert_rule_test:
      - { alertname: EvenkeelPlacementBlocked, eval_time: 30m, exp_alerts: [] }
      - { alertname: EvenkeelPlacementBlocked, eval_time: 33m, exp_alerts: [] }
      - alertname: EvenkeelPlacementBlocked
        eval_time: 31m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Shards wait for capacity or for a broker, or the planner fails'
              description: '`evenkeel cluster health` names the cause, and what to do.'
              runbook_url: docs/guides/health.md#placement

  - name: the check zones, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="zones"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="zones"}
        values: 0 0 1x60 0x15
    alert_rule_test:
      - { alertname: EvenkeelZonePolicyBroken, eval_time: 60m, exp_alerts: [] }
      - { alertname: EvenkeelZonePolicyBroken, eval_time: 63m, exp_alerts: [] }
      - alertname: EvenkeelZonePolicyBroken
        eval_time: 61m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'Some shards break their zone policy'
              description: 'Run `evenkeel placement plan` to see why. Run brokers in more zones, or choose another policy.'
              runbook_url: docs/guides/health.md#zones

  - name: the check constraints, across a change of the Raft leader
    interval: 1m
    input_series:
      - series: evenkeel_health_check_failing{job="evenkeel",node="n1",check="constraints"}
        values: 0 1 0x90
      - series: evenkeel_health_check_failing{job="evenkeel",node="n2",check="constraints"}
        values: 0 0 1x60 0x15
    alert_rule_test:
      - { alertname: EvenkeelConstraintsUnmet, eval_time: 60m, exp_alerts: [] }
      - { alertname: EvenkeelConstraintsUnmet, eval_time: 63m, exp_alerts: [] }
      - alertname: EvenkeelConstraintsUnmet
        eval_time: 61m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: warning }
            exp_annotations:
              summary: 'A resource lacks brokers that meet its constraints, or has copies elsewhere'
              description: '`evenkeel cluster health` names the resource. Start or label brokers, or alter the resource.'
              runbook_url: docs/guides/health.md#constraints

  - name: a node whose files are gone
    interval: 1m
    input_series:
      - series: evenkeel_disk_files_lost{job="evenkeel",node="n1"}
        values: 0 1x5
    alert_rule_test:
      - { alertname: EvenkeelFilesLost, eval_time: 1m, exp_alerts: [] }
      - alertname: EvenkeelFilesLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: evenkeel, node: n1, severity: critical }
            exp_annotations:
              summary: 'Files of n1 are gone or replaced, so it stores nothing more'
              description: 'Stop no node before you have made a backup. `evenkeel cluster health` says what to do then.'
              runbook_url: docs/guides/health.md#disks

  - name: broker b1 is short of disk space
    interval: 1m
    input_series:
      - series: evenkeel_broker_disk_space{job="evenkeel",node="n1",broker="b1"}
        values: 0 1x9
    alert_rule_test:
      - { alertname: EvenkeelBrokerDiskLow, eval_time: 1m, exp_alerts: [] }
      - alertname: EvenkeelBrokerDiskLow
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: evenkeel, broker: b1, severity: warning }
            exp_annotations:
              summary: 'Broker b1 is short of disk space'
              description: 'Enlarge its disk or delete records, before it refuses appends.'
              runbook_url: docs/guides/health.md#space

  - name: the disk of broker b1 is full, so it refuses appends
    interval: 1m
    input_series:
      - series: evenkeel_broker_disk_space{job="evenkeel",node="n1",broker="b1"}
        values: 1 2x9
    alert_rule_test:
      - { alertname: EvenkeelBrokerDiskFull, eval_time: 1m, exp_alerts: [] }
      - alertname: EvenkeelBrokerDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: evenkeel, broker: b1, severity: critical }
            exp_annotations:
              summary: 'The disk of broker b1 is full, so it refuses appends'
              description: 'Enlarge its disk or delete records. The broker goes on by itself.'
              runbook_url: docs/guides/health.md#space

  - name: nobody reaches broker b4, and b1 cannot reach b2
    interval: 1m
    input_series:
      - series: evenkeel_broker_unreachable{job="evenkeel",node="n1",broker="b4"}
        values: 0 1x9
      - series: evenkeel_broker_link_broken{job="evenkeel",node="n1",broker="b2",from="b1"}
        values: _ 1x9
    alert_rule_test:
      - { alertname: EvenkeelBrokerUnreachable, eval_time: 2m, exp_alerts: [] }
      - { alertname: EvenkeelBrokerLinkBroken, eval_time: 2m, exp_alerts: [] }
      - alertname: EvenkeelBrokerUnreachable
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: evenkeel, broker: b4, severity: critical }
            exp_annotations:
              summary: 'Other brokers cannot reach broker b4'
              description: '`evenkeel broker list` shows the address and the reason. Correct its --advertise or the firewall.'
              runbook_url: docs/guides/health.md#links
      - alertname: EvenkeelBrokerLinkBroken
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: evenkeel, broker: b2, from: b1, severity: warning }
            exp_annotations:
              summary: 'Broker b1 cannot reach broker b2'
              description: '`evenkeel broker list` shows the address and the reason. Check the network between the two.'
              runbook_url: docs/guides/health.md#links

  - name: the certificate of broker b1 expires within 14 days
    interval: 1m
    input_series:
      - series: evenkeel_broker_certificate_expiry_timestamp_seconds{job="evenkeel",node="n1",broker="b1"}
        values: 1209650x9
    alert_rule_test:
      - { alertname: EvenkeelBrokerCertificateExpiresSoon, eval_time: 5m, exp_alerts: [] }
      - alertname: EvenkeelBrokerCertificateExpiresSoon
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: evenkeel, broker: b1, severity: warning }
            exp_annotations:
              summary: 'The certificate of broker b1 expires within 14 days'
              description: 'Renew it. The broker loads the new one without a restart.'
              runbook_url: docs/guides/health.md#certificates

  - name: the certificate of broker b1 expires within two days, or has expired
    interval: 1m
    input_series:
      - series: evenkeel_broker_certificate_expiry_timestamp_seconds{job="evenkeel",node="n1",broker="b1"}
        values: 172850x9
    alert_rule_test:
      - { alertname: EvenkeelBrokerCertificateExpiresNow, eval_time: 1m, exp_alerts: [] }
      - alertname: EvenkeelBrokerCertificateExpiresNow
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: evenkeel, broker: b1, severity: critical }
            exp_annotations:
              summary: 'The certificate of broker b1 expires within two days, or has expired'
              description: 'Renew it now. Clients and followers cannot connect to a broker whose certificate has expired.'
              runbook_url: docs/guides/health.md#certificates
