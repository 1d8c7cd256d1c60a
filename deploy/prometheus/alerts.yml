# The rules expect one scrape job for each cluster. EvenkeelNodeDown expects its name to be `evenkeel`.
groups:
  - name: evenkeel
    rules:
      - alert: EvenkeelNoLeader
        expr: evenkeel_raft_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'Node {{ $labels.node }} knows no Raft leader'
          description: 'Start or reconnect members until a majority runs.'

      - alert: EvenkeelNodeDown
        expr: up{job="evenkeel"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
          description: 'Start the node, or check the network and the credentials of the scrape.'

      - alert: EvenkeelLeaderFlapping
        expr: max by (job) (increase(evenkeel_raft_leader_changes_total[15m])) > 4
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The Raft leader changed more than four times in 15 minutes'
          description: 'Look for slow disks, slow links and busy processors.'

      - alert: EvenkeelMemberLost
        expr: max by (job) (evenkeel_raft_lost_members) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A member has lost its data directory'
          description: 'Run `evenkeel member list`, then `evenkeel member replace`.'

      - alert: EvenkeelBrokerDown
        expr: >-
          max by (job, broker) (evenkeel_broker_copies > 0
          and evenkeel_broker_up == 0
          and on (job, node) evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.broker }} is gone and still has copies'
          description: 'Start it. `evenkeel cluster health` says when its copies are replaced.'

      - alert: EvenkeelShardsUnserved
        expr: >-
          max by (job) (evenkeel_placement_leaderless - evenkeel_placement_handing_over > 0
          and evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Some shards have no serving leader'
          description: 'Run `evenkeel cluster health`, and start the brokers that have their copies.'

      - alert: EvenkeelHandOverStuck
        expr: >-
          min by (job) (evenkeel_placement_handing_over) > 0
          unless sum by (job) (increase(evenkeel_placement_moves_total{result="finished"}[5m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Some shards wait for their leader to open or release them'
          description: '`evenkeel cluster health` names the broker. Check its log.'

      - alert: EvenkeelUnderReplicated
        expr: min by (job) (evenkeel_placement_under_replicated) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Some shards have too few in-sync copies'
          description: 'Run `evenkeel placement plan` to see what they wait for.'

      - alert: EvenkeelDrainFailing
        expr: >-
          max by (job, broker) (evenkeel_broker_copies > 0
          and evenkeel_broker_draining == 1)
          and on (job) sum by (job) (increase(evenkeel_placement_moves_total{reason="drain",result="abandoned"}[30m])) >= 2
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Moves keep failing while {{ $labels.broker }} drains'
          description: '`evenkeel cluster health` names the destination. Check its log.'

      - alert: EvenkeelDrainStalled
        expr: >-
          max by (job, broker) (evenkeel_broker_copies > 0
          and evenkeel_broker_draining == 1
          and changes(evenkeel_broker_copies[15m]) == 0
          and on (job, node) evenkeel_raft_ready == 1)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'No copy has left the draining broker {{ $labels.broker }} for 15 minutes'
          description: 'Run `evenkeel placement plan` to see what the drain waits for.'

      - alert: EvenkeelLeftPaused
        expr: min by (job) (evenkeel_placement_paused) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Placement has been paused for an hour'
          description: 'Run `evenkeel placement resume`. Lost copies are not replaced until then.'

      - alert: EvenkeelDiskNearlyFull
        expr: evenkeel_disk_nearly_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.node }} has less free space than its reserve'
          description: 'Free some space or enlarge the disk.'

      - alert: EvenkeelDiskSlow
        expr: histogram_quantile(0.99, rate(evenkeel_disk_sync_seconds_bucket[5m])) > 0.3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Syncs of {{ $labels.node }} take more than 300 ms'
          description: 'Give the node a faster disk, or one of its own.'

      - alert: EvenkeelStateNearlyFull
        expr: max by (job) (evenkeel_state_bytes / evenkeel_state_max_bytes) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The state fills more than 80 % of its limit'
          description: 'Delete resources, shorten labels or abort imports.'
