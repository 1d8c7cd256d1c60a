import { CLUSTER_VERSIONS, VERSION } from '../../version.ts';
import { CALL_ERRORS } from '../../wire/index.ts';
import { counter, gauge, histogram, LATENCY_BUCKETS, MS_PER_SECOND } from '../metric.ts';

const BY_PEER = { peer: [] };

export const RAFT_METRICS = [
  gauge(
    'build_info',
    'Always 1. The labels name the release, the runtime and the cluster',
    ({ node }) => [[{ version: VERSION, node_version: process.version, cluster_id: node.clusterId }, 1]],
    { version: [], node_version: [], cluster_id: [] },
  ),
  gauge('cluster_version', 'The version of the cluster', ({ node }) => node.state.clusterVersion),
  gauge(
    'cluster_version_max',
    'The highest cluster version that this node speaks',
    () => CLUSTER_VERSIONS.max,
  ),
  gauge(
    'cluster_mixed_releases',
    '1 if a member that answers runs another release than this node',
    ({ peers }) => Number(peers.some(({ status }) => (status?.version ?? VERSION) !== VERSION)),
  ),
  gauge('raft_term', 'Current term', ({ raft }) => raft.term),
  gauge('raft_is_leader', '1 if this node is the leader', ({ raft }) => Number(raft.role === 'leader')),
  gauge('raft_has_leader', '1 if a leader is known', ({ raft }) => Number(raft.leaderId !== null)),
  gauge('raft_ready', '1 if this node has caught up and knows a leader', ({ raft }) => Number(raft.ready)),
  counter({
    name: 'raft_leader_changes_total',
    help: 'Terms in which this node has learned of a leader',
    follow({ node }, count) {
      let countedTerm = 0;
      const poll = (): void => {
        const { term, leaderId } = node.leadership();
        if (leaderId === null || term === countedTerm) return;
        countedTerm = term;
        count();
      };
      poll();
      node.onLeadership(poll);
    },
  }),
  gauge('raft_commit_index', 'Highest committed index known', ({ raft }) => raft.commitIndex),
  gauge('raft_applied_index', 'Highest applied index', ({ raft }) => raft.appliedIndex),
  gauge('raft_last_index', 'Last index in the log', ({ raft }) => raft.lastIndex),
  counter({
    name: 'raft_proposals_total',
    help: 'Commands that began on this node, by result: `ok` or an error code',
    labels: { result: ['ok', ...CALL_ERRORS] },
    follow: ({ node }, count) => node.activity.on('proposed', (result) => count({ result })),
  }),
  gauge(
    'raft_proposals_pending',
    'Proposals that wait for their commit',
    ({ storage }) => storage.log().pendingProposals,
  ),
  histogram({
    name: 'raft_commit_seconds',
    help: 'Time from a proposal on the leader until it is committed and applied there',
    buckets: LATENCY_BUCKETS,
    follow: ({ node }, observe) => node.activity.on('committed', observe),
  }),
  histogram({
    name: 'raft_apply_seconds',
    help: 'Time that the state machine takes for one batch of entries',
    buckets: LATENCY_BUCKETS,
    follow: ({ node }, observe) => node.activity.on('applied', observe),
  }),
  gauge('raft_voters', 'Members that vote', ({ raft }) => raft.members.filter(({ voter }) => voter).length),
  gauge(
    'raft_learners',
    'Members that copy the log and do not vote',
    ({ raft }) => raft.members.filter(({ voter }) => !voter).length,
  ),
  gauge(
    'raft_lost_members',
    'Members that wait without their data directory',
    ({ raft }) => raft.applicants.filter(({ isMember }) => isMember).length,
  ),
  gauge(
    'raft_peer_up',
    '1 if the peer replied within a second to a call made for this scrape',
    ({ peers }) => peers.map(({ peer, roundTripMs }) => [{ peer }, Number(roundTripMs !== null)]),
    BY_PEER,
  ),
  gauge(
    'raft_peer_round_trip_seconds',
    'Round trip of a call to the peer, made for this scrape. 0 without a reply',
    ({ peers }) => peers.map(({ peer, roundTripMs }) => [{ peer }, (roundTripMs ?? 0) / MS_PER_SECOND]),
    BY_PEER,
  ),
  gauge(
    'raft_peer_lag_entries',
    'Log entries that the peer has not acknowledged. 0 unless this node is the leader',
    ({ peers, storage }) => {
      const { lastIndex, progress } = storage.log();
      return peers.map(({ peer }) => [{ peer }, lastIndex - (progress[peer]?.match ?? lastIndex)]);
    },
    BY_PEER,
  ),
];
