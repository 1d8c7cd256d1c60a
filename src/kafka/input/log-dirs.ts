import { z } from 'zod';
import type { Note, Sizes } from '../model.ts';
import { noteOn } from '../words.ts';
import { isCordoned, type BrokerConfigs } from './broker-configs.ts';
import { Paste } from './paste.ts';

const replica = z.object({ partition: z.string(), size: z.number(), isFuture: z.boolean().optional() });
const logDir = z.object({
  logDir: z.string().nullish(),
  error: z.string().nullish(),
  totalBytes: z.number().nullish(),
  usableBytes: z.number().nullish(),
  isCordoned: z.boolean().nullish(),
  partitions: z.array(replica),
});
const DOCUMENT = z.object({
  brokers: z.array(z.object({ broker: z.int().optional(), logDirs: z.array(logDir) })),
});

/** What one broker says about its directories. Kafka tells their total and usable bytes from 3.3 on, and else -1. */
export type BrokerLogDirs = z.output<typeof DOCUMENT>['brokers'][number];

/** Redpanda lists tiered storage as one more directory, such as `remote://bucket`. */
const REMOTE = /^(?!file:)[a-z][a-z\d+.-]+:\/\//i;

/**
 * Directories whose free space differs by less than this share of their size count as one volume. Kafka does not name
 * volumes, and producers write between its looks at two directories.
 */
const SAME_VOLUME = 0.001;

/** The size and the free space of the volumes together on which a broker puts new replicas. */
export interface Disk {
  readonly totalBytes: number;
  readonly usableBytes: number;
  /** The partitions in the broker's cordoned directories, if it has any. */
  readonly inCordon?: ReadonlySet<string>;
}

/** What the log directories of the brokers hold. */
export interface LogDirs {
  /** What the brokers have said. */
  readonly rows: readonly BrokerLogDirs[];
  /**
   * The size of each partition. It is that of the largest replica, since a new copy must catch up with that
   * one.
   */
  readonly sizes: Sizes;
  /** For each broker, the sizes of the replicas on its disks. */
  readonly replicas: ReadonlyMap<number, Sizes>;
  /** The paths of each broker's directories. */
  readonly paths: ReadonlyMap<number, readonly string[]>;
  /** The disk of each broker that tells the space of all its working directories that are not cordoned. */
  readonly disks: ReadonlyMap<number, Disk>;
  /** The brokers with a directory that reports an error. */
  readonly failed: ReadonlySet<number>;
  /** The brokers whose directories are all marked as cordoned. */
  readonly cordoned: readonly number[];
  readonly notes: readonly Note[];
}

/**
 * Reads the output of `kafka-log-dirs --describe`.
 * @throws EvenkeelError `invalid_argument`
 */
export function readLogDirs(text: string, source: string): LogDirs {
  const paste = new Paste(text, source);
  const documents = paste.documents('logDirs');
  if (documents.length === 0) throw paste.unrecognised('the output of kafka-log-dirs --describe');
  return logDirsOf(
    documents.flatMap(({ value }) => paste.checked(DOCUMENT, value, 'output of kafka-log-dirs').brokers),
  );
}

/** Marks the directories that these settings cordon. For a broker whose settings are known, they replace any earlier marks. */
export function withCordons(logDirs: LogDirs, configs: BrokerConfigs | undefined): LogDirs {
  const marked = (row: BrokerLogDirs): BrokerLogDirs => {
    const own = row.broker === undefined ? undefined : configs?.brokers.get(row.broker);
    if (own === undefined) return row;
    const directories = row.logDirs.map((each) => ({
      ...each,
      isCordoned: isCordoned(own, each.logDir ?? '') || undefined,
    }));
    return { ...row, logDirs: directories };
  };
  const hasCordon = (row: BrokerLogDirs): boolean => row.logDirs.some((each) => each.isCordoned === true);
  const rows = logDirs.rows.map(marked);
  // Adding up reads every replica again, and most clusters have no cordon.
  return rows.some(hasCordon) || logDirs.rows.some(hasCordon) ? logDirsOf(rows) : logDirs;
}

/** Adds up what the brokers say about their directories. */
export function logDirsOf(brokers: readonly BrokerLogDirs[]): LogDirs {
  const sizes = new Map<string, number>();
  const replicas = new Map<number, Sizes>();
  const paths = new Map<number, string[]>();
  const disks = new Map<number, Disk>();
  const failed = new Set<number>();
  const cordoned: number[] = [];
  const remote = new Set<string>();
  for (const { broker, logDirs: listed } of brokers) {
    for (const { logDir: path } of listed) if (path && REMOTE.test(path)) remote.add(path);
    const logDirs = listed.filter(({ logDir: path }) => !remote.has(path ?? ''));
    const own = new Map(broker === undefined ? [] : replicas.get(broker));
    for (const { partition, size, isFuture } of logDirs.flatMap(({ partitions }) => partitions)) {
      if (isFuture === true) continue;
      sizes.set(partition, Math.max(size, sizes.get(partition) ?? 0));
      own.set(partition, size);
    }
    if (broker === undefined) continue;
    replicas.set(broker, own);
    paths.set(
      broker,
      logDirs.flatMap(({ logDir: path }) => path ?? []),
    );
    const working = logDirs.filter(({ error }) => (error ?? '') === '');
    if (working.length < logDirs.length) failed.add(broker);
    const closed = logDirs.filter((each) => each.isCordoned === true);
    if (closed.length > 0 && closed.length === logDirs.length) cordoned.push(broker);
    const inCordon = new Set(closed.flatMap(({ partitions }) => partitions.map((row) => row.partition)));
    const disk = diskOf(working.filter((each) => !closed.includes(each)));
    if (disk !== null) disks.set(broker, { ...disk, ...(inCordon.size > 0 && { inCordon }) });
  }
  const why = "the sizes leave out tiered storage, which takes no space on the brokers' disks";
  const notes = noteOn('remote_ignored', why, [...remote].sort());
  return { rows: brokers, sizes, replicas, paths, disks, failed, cordoned, notes };
}

/** Adds up the volumes of these directories, or returns `null` if the space of one is unknown. */
function diskOf(directories: BrokerLogDirs['logDirs']): Disk | null {
  const spaces = directories
    .map(({ totalBytes, usableBytes }) => ({ totalBytes: totalBytes ?? -1, usableBytes: usableBytes ?? -1 }))
    .sort((a, b) => a.usableBytes - b.usableBytes || b.totalBytes - a.totalBytes);
  if (spaces.length === 0 || spaces.some((each) => each.totalBytes <= 0 || each.usableBytes < 0)) return null;
  return spaces
    .filter(
      ({ totalBytes, usableBytes }, i) =>
        i === 0 || usableBytes - spaces[i - 1]!.usableBytes >= totalBytes * SAME_VOLUME,
    )
    .reduce((a, b) => ({
      totalBytes: a.totalBytes + b.totalBytes,
      usableBytes: a.usableBytes + b.usableBytes,
    }));
}
