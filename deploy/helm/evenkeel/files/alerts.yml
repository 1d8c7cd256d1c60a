# Generated from deploy/prometheus/alerts.yml by `npm run generate`.
# The rules expect one scrape job for each cluster. Those that read `up` expect its name to be `evenkeel`.
# Rules about the replicated state leave out nodes that are not ready, because their copy may be stale.
# Each `runbook_url` is a path in the package: put the address of your copy of the manual in front of it.
groups:
  - name: evenkeel
    rules:
      - alert: EvenkeelClusterDown
        expr: count by (job) (up{job="evenkeel"}) unless on (job) evenkeel_raft_ready == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No node is ready, or none can be scraped'
          description: 'Run `evenkeel cluster status`. Start nodes until a majority runs, or repair the scrape.'
          runbook_url: docs/guides/health.md#leader

      - alert: EvenkeelTargetsMissing
        expr: absent(up{job="evenkeel"}) unless on (job) evenkeel_raft_ready
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus has no target in the job {{ $labels.job }}'
          description: 'Check the service discovery and the name of the job. No other alert can fire.'
          runbook_url: docs/guides/monitor.md#no-node-answers

      - alert: EvenkeelNoLeader
        expr: evenkeel_raft_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'Node {{ $labels.node }} knows no Raft leader'
          description: 'Start or reconnect members until a majority runs.'
          runbook_url: docs/guides/health.md#leader

      - alert: EvenkeelNodeDown
        expr: up{job="evenkeel"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
          description: 'Start the node, or check the network and the credentials of the scrape.'
          runbook_url: docs/guides/health.md#members

      - alert: EvenkeelMemberNotScraped
        expr: >-
          max by (job) (evenkeel_raft_voters unless on (job, node) evenkeel_raft_ready == 0)
          > count by (job) (up{job="evenkeel"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The cluster has more voters than Prometheus has targets'
          description: 'Compare `evenkeel member list` with the targets. Start the missing node, or add it.'
          runbook_url: docs/guides/health.md#members

      - alert: EvenkeelNodeBehind
        expr: evenkeel_raft_ready == 0 and evenkeel_raft_has_leader == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} knows the leader but is not ready'
          description: 'Its `/readyz?verbose` names the check that fails. Look for a slow disk or link.'
          runbook_url: docs/guides/health.md#members

      - alert: EvenkeelLeaderFlapping
        expr: max by (job) (increase(evenkeel_raft_leader_changes_total[15m])) > 4
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The Raft leader changed more than four times in 15 minutes'
          description: 'Look for slow disks, slow links and busy processors.'
          runbook_url: docs/guides/health.md#leader

      - alert: EvenkeelNodeLacksCpu
        expr: evenkeel_cpu_short == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} lacks CPU'
          description: 'Leases are at risk if the shortage grows, and placement and failovers are slow while this node leads. Give the nodes more CPU.'
          runbook_url: docs/guides/health.md#cpu

      - alert: EvenkeelClockDiffers
        expr: evenkeel_clock_differs == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of node {{ $labels.node }} differs from the others'
          description: 'Epochs, tokens and backups get a wrong time unless most clocks agree. Synchronise the clocks.'
          runbook_url: docs/guides/health.md#clocks

      - alert: EvenkeelMemberLost
        expr: max by (job) (evenkeel_raft_lost_members) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A member has lost its data directory'
          description: 'Run `evenkeel member list`, then `evenkeel member replace`.'
          runbook_url: docs/guides/health.md#directories

      - alert: EvenkeelBrokersRefused
        expr: max by (job) (evenkeel_state_refused_stores > 0 and on (job, node) evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster has refused brokers whose records it does not know'
          description: 'The nodes may have lost their disks or gone back in time. `evenkeel cluster health` names the brokers.'
          runbook_url: docs/guides/health.md#history

      - alert: EvenkeelRecordsKeptAside
        expr: max by (job) (evenkeel_state_kept_copies > 0 and on (job, node) evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Brokers keep records that may have been acknowledged, and that their streams lack'
          description: '`evenkeel cluster health` names the copies. Put the records back, or delete them.'
          runbook_url: docs/guides/health.md#kept

      - alert: EvenkeelBrokerDown
        expr: max by (job, broker) (evenkeel_broker_missing == 1 and on (job, node) evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.broker }} is gone and still has copies'
          description: 'Start it. `evenkeel cluster health` says when its copies are replaced.'
          runbook_url: docs/guides/health.md#brokers

      - alert: EvenkeelShardsUnserved
        expr: max by (job) (evenkeel_shards{condition="unserved"} > 0 and on (job, node) evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Some shards have no serving leader'
          description: '`evenkeel cluster health` names the cause, and what to do.'
          runbook_url: docs/guides/health.md#leaders

      - alert: EvenkeelShardsInDoubt
        expr: >-
          max by (job) (evenkeel_shards_by_cause{cause=~"owner_cut_off|owner_disconnected|unreported"} > 0
          and on (job, node) evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The nodes cannot tell whether some shards are served'
          description: '`evenkeel cluster health` names their owner. Start it, or check its way to the nodes and the way from other brokers to it.'
          runbook_url: docs/guides/health.md#leaders

      - alert: EvenkeelAppendsStall
        expr: max by (job) (evenkeel_shards_by_cause{cause="appends_stall"} > 0 and on (job, node) evenkeel_raft_ready == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Appends to some shards get no answer'
          description: '`evenkeel cluster health` names their leader. Check its disk, and its links to the other copies.'
          runbook_url: docs/guides/health.md#appends

      - alert: EvenkeelHandOverStuck
        expr: >-
          max by (job) (evenkeel_placement_handing_over unless on (job, node) evenkeel_raft_ready == 0) > 0
          unless sum by (job) (increase(evenkeel_placement_moves_total{result="finished"}[5m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Some shards wait for their leader to open or release them'
          description: '`evenkeel cluster health` names the broker. Check its log.'
          runbook_url: docs/guides/health.md#leaders

      - alert: EvenkeelBelowMinInSync
        expr: max by (job) (evenkeel_placement_below_min_in_sync unless on (job, node) evenkeel_raft_ready == 0) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Some shards refuse appends because too few copies are in sync'
          description: 'Run `evenkeel shard list --unhealthy`. Start the missing brokers, or lower `minInSync`.'
          runbook_url: docs/guides/health.md#appends

      - alert: EvenkeelUnderReplicated
        expr: max by (job) (evenkeel_shards_lacking_copies unless on (job, node) evenkeel_raft_ready == 0) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Some shards have too few in-sync copies'
          description: 'Run `evenkeel placement plan` to see what they wait for.'
          runbook_url: docs/guides/health.md#copies

      - alert: EvenkeelBrokerOverloaded
        expr: max by (job, broker) (evenkeel_broker_overloaded unless on (job, node) evenkeel_raft_ready == 0) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.broker }} has far more than its fair share of the load'
          description: 'Run `evenkeel placement levels --by load` to see the hottest shards.'
          runbook_url: docs/guides/health.md#load

      - alert: EvenkeelDrainFailing
        expr: >-
          max by (job, broker) (evenkeel_broker_copies > 0
          and evenkeel_broker_draining == 1
          unless on (job, node) evenkeel_raft_ready == 0)
          and on (job) sum by (job) (increase(evenkeel_placement_moves_total{reason="drain",result="abandoned"}[30m])) >= 2
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Moves keep failing while {{ $labels.broker }} drains'
          description: '`evenkeel cluster health` names the destination. Check its log.'
          runbook_url: docs/guides/health.md#moves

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
          runbook_url: docs/guides/health.md#placement

      - alert: EvenkeelLeftPaused
        expr: max by (job) (evenkeel_placement_paused unless on (job, node) evenkeel_raft_ready == 0) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Placement has been paused for an hour'
          description: 'Run `evenkeel placement resume`. Lost copies are not replaced until then.'
          runbook_url: docs/guides/health.md#paused

      - alert: EvenkeelDiskNearlyFull
        expr: evenkeel_disk_nearly_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.node }} has less free space than its reserve'
          description: 'Free some space or enlarge the disk.'
          runbook_url: docs/guides/health.md#disks

      - alert: EvenkeelFilesLost
        expr: evenkeel_disk_files_lost == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Files of {{ $labels.node }} are gone or replaced, so it stores nothing more'
          description: 'Stop no node before you have made a backup. `evenkeel cluster health` says what to do then.'
          runbook_url: docs/guides/health.md#disks

      - alert: EvenkeelDiskSlow
        expr: histogram_quantile(0.99, rate(evenkeel_disk_sync_seconds_bucket[5m])) > 0.3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Syncs of {{ $labels.node }} take more than 300 ms'
          description: 'Give the node a faster disk, or one of its own.'
          runbook_url: docs/guides/health.md#disks

      - alert: EvenkeelStateNearlyFull
        expr: >-
          max by (job) (evenkeel_state_bytes / evenkeel_state_max_bytes
          unless on (job, node) evenkeel_raft_ready == 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The state fills more than 80 % of its limit'
          description: 'Delete resources, shorten labels or abort imports.'
          runbook_url: docs/guides/health.md#statesize

      - alert: EvenkeelCertificateExpiresSoon
        expr: 2 * 86400 <= evenkeel_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.node }} expires within 14 days'
          description: 'Renew it. The node loads the new one without a restart.'
          runbook_url: docs/guides/health.md#certificates

      - alert: EvenkeelCertificateExpiresNow
        expr: (evenkeel_certificate_expiry_timestamp_seconds > 0) - time() < 2 * 86400
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The certificate of {{ $labels.node }} expires within two days, or has expired'
          description: 'Renew it now. Members and clients cannot connect to a node whose certificate has expired.'
          runbook_url: docs/guides/health.md#certificates

      # Only the node that served a backup knows of it, and only until it restarts. The range remembers it.
      - alert: EvenkeelBackupTooOld
        expr: time() - max by (job) (max_over_time(evenkeel_backup_last_timestamp_seconds[26h])) > 26 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'No backup has been made for 26 hours'
          description: 'Run `evenkeel backup cluster.backup`, and check the job that should do it.'
          runbook_url: docs/guides/backup.md#make-a-backup

      - alert: EvenkeelCertificateFilesUnusable
        expr: evenkeel_certificate_files_unusable == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The TLS files of {{ $labels.node }} do not work, so the node could not start again'
          description: 'Replace the files before the node restarts. `evenkeel cluster health` says what is wrong.'
          runbook_url: docs/guides/health.md#certificates

      - alert: EvenkeelBrokerEvicted
        expr: max by (job, broker) (evenkeel_broker_evicted unless on (job, node) evenkeel_raft_ready == 0) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.broker }} is evicted'
          description: 'Fix and readmit the broker, or remove it.'
          runbook_url: docs/guides/health.md#evicted

      - alert: EvenkeelBrokerDiskLow
        expr: max by (job, broker) (evenkeel_broker_disk_space) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.broker }} is short of disk space'
          description: 'Enlarge its disk or delete records, before it refuses appends.'
          runbook_url: docs/guides/health.md#space

      - alert: EvenkeelBrokerDiskFull
        expr: max by (job, broker) (evenkeel_broker_disk_space) == 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The disk of broker {{ $labels.broker }} is full, so it refuses appends'
          description: 'Enlarge its disk or delete records. The broker goes on by itself.'
          runbook_url: docs/guides/health.md#space

      - alert: EvenkeelBrokerUnreachable
        expr: max by (job, broker) (evenkeel_broker_unreachable) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Other brokers cannot reach broker {{ $labels.broker }}'
          description: '`evenkeel broker list` shows the address and the reason. Correct its --advertise or the firewall.'
          runbook_url: docs/guides/health.md#links

      - alert: EvenkeelBrokerLinkBroken
        expr: max by (job, broker, from) (evenkeel_broker_link_broken) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.from }} cannot reach broker {{ $labels.broker }}'
          description: '`evenkeel broker list` shows the address and the reason. Check the network between the two.'
          runbook_url: docs/guides/health.md#links

      - alert: EvenkeelFollowerSlow
        expr: max by (job, broker) (evenkeel_broker_follower_slow) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Appends wait far longer for broker {{ $labels.broker }} than for the others'
          description: '`evenkeel broker list -o wide` shows the waits. Check its disk, CPU and network.'
          runbook_url: docs/guides/health.md#followers

      - alert: EvenkeelWorkerOutlier
        expr: max by (job, broker) (evenkeel_broker_outlier) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Worker {{ $labels.broker }} is far slower than its peers, or fails far more'
          description: '`evenkeel broker list -o wide` shows the figures. Read its log, and check its machine.'
          runbook_url: docs/guides/health.md#outliers

      - alert: EvenkeelBrokerCertificateExpiresSoon
        expr: 2 * 86400 <= max by (job, broker) (evenkeel_broker_certificate_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of broker {{ $labels.broker }} expires within 14 days'
          description: 'Renew it. The broker loads the new one without a restart.'
          runbook_url: docs/guides/health.md#certificates

      - alert: EvenkeelBrokerCertificateExpiresNow
        expr: max by (job, broker) (evenkeel_broker_certificate_expiry_timestamp_seconds > 0) - time() < 2 * 86400
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The certificate of broker {{ $labels.broker }} expires within two days, or has expired'
          description: 'Renew it now. Clients and followers cannot connect to a broker whose certificate has expired.'
          runbook_url: docs/guides/health.md#certificates

      - alert: EvenkeelBrokerDiskUnhealthy
        expr: max by (job, broker) (evenkeel_broker_disk_health unless on (job, node) evenkeel_raft_ready == 0) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.broker }} reports a slow or failed disk'
          description: 'Check the disk. The broker gets no leaderships meanwhile.'
          runbook_url: docs/guides/health.md#storage

      - alert: EvenkeelBrokerOverCap
        expr: max by (job, broker) (evenkeel_broker_copies_over_cap unless on (job, node) evenkeel_raft_ready == 0) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Broker {{ $labels.broker }} has more copies than its `maxShards`'
          description: 'If the copies have nowhere to go, add a broker or raise a cap.'
          runbook_url: docs/guides/health.md#settings

      - alert: EvenkeelNeededMovesStopped
        expr: max by (job) (evenkeel_placement_stopped_moves{urgency="needed"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Drains or re-replications have waited an hour for a pause or cancellation to end'
          description: '`evenkeel placement status` names the pause or cancellation. End it.'
          runbook_url: docs/guides/health.md#stops

      # The rules from here on read the checks of `cluster health`, which only a ready Raft leader runs.
      - alert: EvenkeelTwinCluster
        expr: max by (job) (evenkeel_health_check_failing{check="twins"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Another cluster with the same id runs, so a shard can have two owners'
          description: '`evenkeel cluster health` names its nodes. Stop one of the two clusters.'
          runbook_url: docs/guides/health.md#twins

      # A scrape sees the difference only while the members are at the same index or mark. The range remembers it.
      - alert: EvenkeelStatesDiffer
        expr: max by (job) (max_over_time(evenkeel_health_check_failing{check="hashes"}[10m])) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Two members have different states at the same index'
          description: 'Compare the hashes with `evenkeel cluster status`. Stop the member that differs, keep its directory, and replace the member.'
          runbook_url: docs/guides/health.md#hashes

      - alert: EvenkeelTokenExpiresSoon
        expr: max by (job) (evenkeel_health_check_failing{check="tokens"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The token of a broker, or the last admin token, expires soon or has expired'
          description: '`evenkeel cluster health` names the tokens. Replace and revoke them.'
          runbook_url: docs/guides/health.md#tokens

      - alert: EvenkeelRestoreUnfinished
        expr: max by (job) (evenkeel_health_check_failing{check="restore"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Shards still wait for brokers after a restore'
          description: '`evenkeel cluster health` names the brokers. Start or evict them.'
          runbook_url: docs/guides/health.md#restore

      - alert: EvenkeelCopiesLoseGround
        expr: max by (job) (evenkeel_health_check_failing{check="lag"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Some copies fall further behind their leaders'
          description: '`evenkeel cluster health` names a copy. Raise the limits on copying, or slow the producers.'
          runbook_url: docs/guides/health.md#lag

      - alert: EvenkeelBrokerUnresponsive
        expr: max by (job) (evenkeel_health_check_failing{check="unresponsive"}) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'A broker does not confirm or drain its shards, and is not evicted'
          description: '`evenkeel cluster health` names the broker. Check its log, and restart or evict it.'
          runbook_url: docs/guides/health.md#unresponsive

      - alert: EvenkeelWorkersFail
        expr: max by (job) (evenkeel_health_check_failing{check="workers"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Handlers of workers fail, or the last worker of a resource has crashed'
          description: '`evenkeel cluster health` names the workers. Read their logs.'
          runbook_url: docs/guides/health.md#workers

      - alert: EvenkeelWorkersShareAddress
        expr: max by (job) (evenkeel_health_check_failing{check="addresses"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Workers share an address, so requests cannot find their owner'
          description: '`evenkeel cluster health` names the workers. Give each an address of its own.'
          runbook_url: docs/guides/health.md#addresses

      - alert: EvenkeelWorkersCrash
        expr: max by (job) (evenkeel_health_check_failing{check="crashes"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Workers keep crashing'
          description: '`evenkeel cluster health` names the release and a worker. Read its log.'
          runbook_url: docs/guides/health.md#crashes

      - alert: EvenkeelRequestsFail
        expr: max by (job) (evenkeel_health_check_failing{check="requests"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'A worker is unreachable, cannot load keys or fails nearly all requests, or a rollout has halted'
          description: '`evenkeel cluster health` names the worker or release. Check its address and log, or roll back.'
          runbook_url: docs/guides/health.md#requests

      - alert: EvenkeelAlarmsOverdue
        expr: max by (job) (evenkeel_health_check_failing{check="alarms"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Alarms of a service are overdue'
          description: '`evenkeel cluster health` names the worker and the hash of a key. Read its log.'
          runbook_url: docs/guides/health.md#alarms

      - alert: EvenkeelMovesFail
        expr: max by (job) (evenkeel_health_check_failing{check="moves"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Moves keep failing'
          description: '`evenkeel cluster health` names a shard or broker. Check the log of that broker.'
          runbook_url: docs/guides/health.md#moves

      - alert: EvenkeelPlacementBlocked
        expr: max by (job) (evenkeel_health_check_failing{check="placement"}) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'Shards wait for capacity or for a broker, or the planner fails'
          description: '`evenkeel cluster health` names the cause, and what to do.'
          runbook_url: docs/guides/health.md#placement

      - alert: EvenkeelZonePolicyBroken
        expr: max by (job) (evenkeel_health_check_failing{check="zones"}) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'Some shards break their zone policy'
          description: 'Run `evenkeel placement plan` to see why. Run brokers in more zones, or choose another policy.'
          runbook_url: docs/guides/health.md#zones

      - alert: EvenkeelConstraintsUnmet
        expr: max by (job) (evenkeel_health_check_failing{check="constraints"}) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'A resource lacks brokers that meet its constraints, or has copies elsewhere'
          description: '`evenkeel cluster health` names the resource. Start or label brokers, or alter the resource.'
          runbook_url: docs/guides/health.md#constraints
