import { DISK_HEALTHS, isServing, LIFECYCLES, MODES } from '../../../placement/model/index.ts';
import type { BrokerVitals } from '../../node/index.ts';
import type { BrokerRow } from '../../state/index.ts';
import { isMissing } from '../../views/broker-modes.ts';
import { keptStores, refusedStores } from '../../views/records-aside.ts';
import { counter, gauge, type Metric } from '../metric.ts';
import type { Scrape } from '../sources.ts';

const OF_LEADER = '0 if unknown, as on any node but the leader';

function perBroker(name: string, help: string, read: (row: BrokerRow, scrape: Scrape) => number): Metric {
  return gauge(
    name,
    help,
    (scrape) =>
      Array.from(scrape.node.state.brokers.values(), (row) => [{ broker: row.id }, read(row, scrape)]),
    { broker: [] },
  );
}

/** Defines a gauge of a figure from the brokers' heartbeats, which only the Raft leader receives. */
function perReport(name: string, help: string, read: (vitals: BrokerVitals) => number | undefined): Metric {
  return perBroker(
    name,
    `${help}. ${OF_LEADER}`,
    ({ id }, { vitals }) => read(vitals.get(id) ?? { broker: id }) ?? 0,
  );
}

export const BROKER_METRICS = [
  gauge(
    'state_brokers',
    'Brokers by lifecycle',
    ({ node }) => Array.from(node.state.brokers.values(), ({ lifecycle }) => [{ lifecycle }, 1]),
    { lifecycle: LIFECYCLES },
  ),
  perBroker('broker_up', '1 if the broker is live or draining', (row) => Number(isServing(row))),
  perBroker(
    'broker_missing',
    '1 if the broker is gone and still has copies. A worker is never missed',
    (row, { node }) => Number(isMissing(row) && node.state.copies.has(row.id)),
  ),
  perBroker('broker_draining', '1 if the broker is draining', ({ lifecycle }) =>
    Number(lifecycle === 'draining'),
  ),
  perBroker(
    'broker_leaders',
    'Shards that the broker leads',
    ({ id }, { placement }) => placement.loads.get(id)?.leaders ?? 0,
  ),
  perBroker(
    'broker_copies',
    'Copies on the broker',
    ({ id }, { placement }) => placement.loads.get(id)?.copies ?? 0,
  ),
  gauge(
    'broker_mode',
    '1 if the broker is in this mode',
    ({ node }) =>
      [...node.state.brokers.values()].flatMap((row) =>
        MODES.map((mode) => [{ broker: row.id, mode }, Number(mode in row)] as const),
      ),
    { broker: [], mode: MODES },
  ),
  perBroker(
    'broker_overrides',
    'Settings of the broker that an operator overrides',
    ({ registered = {} }) => Object.keys(registered).length,
  ),
  perBroker(
    'broker_copies_over_cap',
    'Copies on the broker beyond its maxShards',
    ({ id, maxShards }, { node }) => Math.max(0, (node.state.copies.get(id) ?? 0) - (maxShards ?? Infinity)),
  ),
  perBroker('broker_stopping', '1 if the broker hands its leaderships over before it stops', ({ shutdown }) =>
    Number(shutdown === 'stopping'),
  ),
  perBroker('broker_evicted', '1 if the broker is evicted', ({ evicted }) => Number(evicted !== undefined)),
  perBroker(
    'broker_unreachable',
    '1 if other brokers cannot reach the broker at its address',
    ({ unreachable }) => Number(unreachable === true),
  ),
  gauge(
    'broker_link_broken',
    '1 if the broker `from` cannot reach `broker`, although others can. Each broker also has a 0 with an empty `from`. Only the leader knows of broken links',
    ({ node: { state }, brokenLinks }) => [
      ...Array.from(state.brokers.keys(), (broker) => [{ broker, from: '' }, 0] as const),
      ...brokenLinks
        .filter(({ to }) => state.brokers.get(to)?.unreachable !== true)
        .map(({ from, to }) => [{ broker: to, from }, 1] as const),
    ],
    { broker: [], from: [] },
  ),
  perReport(
    'broker_disk_free_bytes',
    'Disk space of the broker that new copies may take',
    ({ freeBytes }) => freeBytes,
  ),
  perReport(
    'broker_disk_space',
    'What the broker reports about its disk space: 0 ok, 1 low, 2 full',
    ({ diskSpace }) => [undefined, 'low', 'full'].indexOf(diskSpace),
  ),
  perReport(
    'broker_certificate_expiry_timestamp_seconds',
    "When the certificate on the broker's own port expires",
    ({ certificate }) => certificate && certificate.expiresAtMs / 1_000,
  ),
  perReport(
    'broker_check_failing',
    "1 if the worker's own `check` fails; `broker show` says why",
    ({ checkError }) => Number(checkError !== undefined),
  ),
  perBroker(
    'broker_follower_wait_seconds',
    `How long appends have typically waited for the broker's copies in the last half minute. ${OF_LEADER}`,
    ({ id }, { followerWaits }) => (followerWaits.get(id)?.waitMs ?? 0) / 1_000,
  ),
  perBroker(
    'broker_follower_slow',
    `1 if the check \`followers\` names the broker. ${OF_LEADER}`,
    ({ id }, { followerWaits }) => Number(followerWaits.get(id)?.usualMs !== undefined),
  ),
  perBroker(
    'broker_request_duration_seconds',
    `How long the worker's requests and calls have typically taken in the last half minute. ${OF_LEADER}`,
    ({ id }, { traffic }) => (traffic.get(id)?.time?.typicalMs ?? 0) / 1_000,
  ),
  perBroker(
    'broker_request_failure_ratio',
    `The failed share of the worker's last hundred or so requests and calls. ${OF_LEADER}`,
    ({ id }, { traffic }) => (traffic.get(id)?.failed ?? 0) / (traffic.get(id)?.requests || 1),
  ),
  perBroker(
    'broker_outlier',
    `1 if the worker is far slower than its peers, or fails far more. ${OF_LEADER}`,
    ({ id }, { outliers }) => Number(outliers.has(id)),
  ),
  perBroker(
    'broker_disk_health',
    'What the broker reports about its disk: 0 ok, 1 slow, 2 failed',
    ({ disk }) => DISK_HEALTHS.indexOf(disk ?? 'ok'),
  ),
  gauge(
    'state_kept_copies',
    'Copies that brokers keep aside, because their streams may lack acknowledged records of them',
    ({ node }) => keptStores(node.state).reduce((sum, { kept }) => sum + kept.copies, 0),
  ),
  gauge(
    'state_kept_records',
    'Records in those copies, including those that their streams have too',
    ({ node }) => keptStores(node.state).reduce((sum, { kept }) => sum + kept.records, 0),
  ),
  gauge(
    'state_refused_stores',
    'Data directories of brokers that the cluster has refused, because they are of another history',
    ({ node }) => refusedStores(node.state).length,
  ),
  gauge('broker_connections', 'Connections of brokers to this node', ({ brokers }) => brokers.connections),
  counter({
    name: 'broker_heartbeats_total',
    help: 'Heartbeats that this node passed to the leader, by whether they renewed the lease',
    labels: { result: ['ok', 'failed'] },
    follow: ({ node }, count) =>
      node.activity.on('heartbeat', (ending) => count({ result: ending === 'ok' ? 'ok' : 'failed' })),
  }),
];
