/**
 * By guide and check: the section that helps. The node names only the guide, which may depend on what the check has
 * found. Without an entry here, the top of the guide is the right place.
 */
export const GUIDE_SECTIONS: Readonly<Partial<Record<string, Readonly<Partial<Record<string, string>>>>>> = {
  backup: {
    leader: 'the-quorum-is-lost',
    directories: 'a-nodes-disk-is-lost',
    members: 'a-nodes-disk-is-lost',
    restore: 'wait-for-the-brokers',
  },
  brokers: {
    copies: 'a-broker-died',
    brokers: 'a-broker-died',
    evicted: 'evict-a-broker',
    unresponsive: 'unresponsive-brokers',
    storage: 'a-brokers-disk',
    space: 'disk-space',
    stopping: 'restart-a-broker',
    modes: 'reboot-a-broker',
    settings: 'change-the-settings-of-a-running-broker',
  },
  deploy: {
    members: 'stop-and-restart-a-node',
    disks: 'a-disk-is-full-or-slow',
    cpu: 'the-nodes-lack-cpu',
    configuration: 'run-a-quorum',
    clocks: 'the-clocks-differ',
  },
  load: { load: 'a-broker-is-overloaded' },
  rebalancing: {
    lag: 'follow-a-copy',
    moves: 'when-moves-fail',
    paused: 'pause',
    stops: 'pause',
    approval: 'approve-moves-first',
  },
  recovery: {
    twins: 'two-quorums-run',
    history: 'the-nodes-formed-an-empty-cluster',
    kept: 'copies-that-are-set-aside',
  },
  resources: { constraints: 'place-copies-by-label-or-zone' },
  secure: { scope: 'limit-credentials-to-resources', certificates: 'renew-a-certificate', tokens: 'tokens' },
  stores: { alarms: 'run-work-at-a-set-time' },
  troubleshooting: {
    leader: 'a-node-does-not-start-or-stops',
    leaders: 'a-shard-is-not-served',
    appends: 'a-shard-is-not-served',
    links: 'brokers-cannot-reach-each-other',
    names: 'a-broker-does-not-join-or-exits',
    placement: 'why-does-nothing-move',
  },
  upgrade: { versions: 'replace-the-processes', epochs: 'agree-to-large-epochs' },
  workers: {
    workers: 'workers-that-fail',
    addresses: 'several-workers-on-one-machine',
    crashes: 'workers-that-fail',
    requests: 'failing-requests-halt-a-rollout',
    deploy: 'deploy',
    trial: 'a-release-is-tried-first',
  },
  zones: { zones: 'choose-a-policy' },
};
