import { gauge, histogram, LATENCY_BUCKETS } from '../metric.ts';

export const STORAGE_METRICS = [
  gauge(
    'disk_free_bytes',
    'Free space on the disk. 0 if unknown',
    ({ storage }) => storage.disk().freeBytes ?? 0,
  ),
  gauge(
    'disk_reserve_bytes',
    'Free space below which the disk is nearly full',
    ({ storage }) => storage.disk().reserveBytes,
  ),
  gauge('disk_nearly_full', '1 if the disk has less free space than its reserve', ({ storage }) =>
    Number(storage.disk().nearlyFull),
  ),
  gauge('disk_files_lost', '1 if files of the data directory are gone or replaced', ({ storage }) =>
    Number(storage.disk().lost !== undefined),
  ),
  gauge('disk_used_bytes', 'Size of the data directory', ({ usedBytes }) => usedBytes),
  histogram({
    name: 'disk_sync_seconds',
    help: 'Duration of synced writes to the log',
    buckets: LATENCY_BUCKETS,
    follow: ({ storage }, observe) => storage.onSync(observe),
  }),
  gauge(
    'raft_log_entries',
    'Log entries in memory',
    ({ storage }) => storage.log().lastIndex - storage.log().firstIndex + 1,
  ),
  gauge('raft_log_bytes', 'Data of the log entries in memory', ({ storage }) => storage.log().logBytes),
  gauge(
    'raft_snapshot_index',
    'Last log index that the newest snapshot covers',
    ({ storage }) => storage.log().snapshotIndex,
  ),
  gauge('raft_snapshot_bytes', 'Size of the newest snapshot', ({ storage }) => storage.log().snapshotBytes),
  gauge(
    'state_revision',
    'Index of the last entry that changed the state',
    ({ node }) => node.state.revision,
  ),
  gauge(
    'state_bytes',
    'Size of the rows of the state. A snapshot has at most this size',
    ({ node }) => node.state.bytes,
  ),
  gauge(
    'state_max_bytes',
    'Size at which commands that enlarge the state are refused',
    ({ node }) => node.maxStateBytes,
  ),
  gauge(
    'backup_last_timestamp_seconds',
    'When a client last stored a backup from this node; for a client that does not confirm, when it was sent. 0 if there was none since the node started',
    ({ node }) => Math.floor(node.activity.lastBackupAtMs / 1_000),
  ),
  gauge('state_resources', 'Streams and caches', ({ node }) => node.state.resources.size),
  gauge('state_assignments', 'Shards placed', ({ node }) => node.state.assignments.size),
];
