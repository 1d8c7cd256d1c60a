import type { Scrape, Sources } from './sources.ts';
import type { ControlNode } from '../node/index.ts';
import type { ChangeSet } from '../state/index.ts';

export const MS_PER_SECOND = 1_000;
/**
 * The histogram buckets, in seconds, for work that takes between a fraction of a millisecond and a deadline.
 */
export const LATENCY_BUCKETS = [0.000_1, 0.000_3, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10];

export type Labels = Readonly<Record<string, string>>;
/** One number, or numbers with their labels. Numbers with the same labels are added up. */
export type Reading = number | readonly (readonly [Labels, number])[];

/** What docs/reference/metrics.md says of a metric. */
export interface Described {
  /** The metric's name, without the prefix `evenkeel_`. */
  readonly name: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly help: string;
  /**
   * The known values of each label. Every combination starts at 0. The list is empty for values that depend
   * on the cluster, such as ids.
   */
  readonly labels?: Readonly<Record<string, readonly string[]>>;
}

/** A metric whose value another part of the node keeps, and that each scrape reads. */
interface Read extends Described {
  readonly type: 'gauge' | 'counter';
  read(scrape: Scrape): Reading;
}

/** Counts events. `follow` is called once, at the start. */
interface Counted extends Described {
  readonly type: 'counter';
  follow(sources: Sources, count: (labels?: Labels, times?: number) => void): void;
}

/** Sorts durations into buckets. `follow` is called once, at the start. */
interface Timed extends Described {
  readonly type: 'histogram';
  /** The upper bounds of the buckets, in seconds. */
  readonly buckets: readonly number[];
  follow(sources: Sources, observe: (tookMs: number, labels?: Labels) => void): void;
}

export type Metric = Read | Counted | Timed;

export function gauge(
  name: string,
  help: string,
  read: Read['read'],
  labels: Described['labels'] = {},
): Metric {
  return { name, type: 'gauge', help, labels, read };
}

/** A counter that another part of the node keeps. */
export function total(
  name: string,
  help: string,
  read: Read['read'],
  labels: Described['labels'] = {},
): Metric {
  return { name, type: 'counter', help, labels, read };
}

export function counter(metric: Omit<Counted, 'type'>): Metric {
  return { ...metric, type: 'counter' };
}

export function histogram(metric: Omit<Timed, 'type'>): Metric {
  return { ...metric, type: 'histogram' };
}

/** Returns every combination of the known values of a metric's labels. */
export function knownSeries({ labels = {} }: Described): Labels[] {
  return Object.entries(labels).reduce<Labels[]>(
    (sets, [name, values]) => sets.flatMap((set) => values.map((value) => ({ ...set, [name]: value }))),
    [{}],
  );
}

/**
 * Passes changes to the listener only while this node leads, so that each counts once in the cluster, and not
 * again when a log is replayed.
 */
export function onLeaderChanges(node: ControlNode, listener: (set: ChangeSet) => void): void {
  node.feed.subscribe(
    node.feed.revision,
    (set) => {
      if (node.leadership().established) listener(set);
    },
    () => onLeaderChanges(node, listener),
  );
}
