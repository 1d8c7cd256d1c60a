# promtool test rules deploy/prometheus/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a killed broker
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x90
      - series: evenkeel_broker_up{job="evenkeel",node="n1",broker="b2"}
        values: 1x4 0x20
      - series: evenkeel_broker_copies{job="evenkeel",node="n1",broker="b2"}
        values: 12x14 0x10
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

  - name: an unserved shard, but not a hand-over
    interval: 1m
    input_series:
      - series: evenkeel_raft_ready{job="evenkeel",node="n1"}
        values: 1x90
      - series: evenkeel_placement_leaderless{job="evenkeel",node="n1"}
        values: 2x20
      - series: evenkeel_placement_handing_over{job="evenkeel",node="n1"}
        values: 2x9 1x10
    alert_rule_test:
      - { alertname: EvenkeelShardsUnserved, eval_time: 9m, exp_alerts: [] }
      - alertname: EvenkeelShardsUnserved
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: evenkeel, severity: critical }
            exp_annotations:
              summary: 'Some shards have no serving leader'
              description: 'Run `evenkeel cluster health`, and start the brokers that have their copies.'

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
