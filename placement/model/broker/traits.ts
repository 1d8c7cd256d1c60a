import type { Broker } from './broker.ts';
import type { Policy } from '../policy.ts';

/** The labels in which a worker or a broker states its traits. A node ignores a label that it does not know. */
const LABELS = {
  release: 'evenkeel/release',
  handOverMs: 'evenkeel/hand-over-ms',
  prepareMs: 'evenkeel/prepare-ms',
  moveWaitMs: 'evenkeel/move-wait-ms',
  stopWaitMs: 'evenkeel/stop-wait-ms',
  hopKey: 'evenkeel/hop-key',
  takesCalls: 'evenkeel/takes-calls',
  fixedShards: 'evenkeel/fixed-shards',
} as const;

/** The longest time that a worker may take to prepare, to finish its requests, or to save, ms. */
export const MAX_TRAIT_MS = 60_000;
/** The longest time that a move or a stop may wait for running work, ms. */
export const MAX_WORK_WAIT_MS = 3_600_000;
/** A fence waits for a worker's `handOverMs` plus this time, so that the worker's report can arrive, ms. */
const REPORT_MS = 2_000;

/** What a worker or a broker says about its software. */
export interface Traits {
  /** The version of the service that the worker runs. Versions are only compared for equality. */
  readonly release?: string | undefined;
  /** How long the worker may take to give up a shard, including saving its state, ms. */
  readonly handOverMs?: number | undefined;
  /** How long the worker may take to prepare for a shard while the old owner still serves, ms. */
  readonly prepareMs?: number | undefined;
  /** How long a planned move waits for the running work of one of the worker's shards, ms. */
  readonly moveWaitMs?: number | undefined;
  /** The same for the worker's stop, ms. */
  readonly stopWaitMs?: number | undefined;
  /** The public key with which other workers check the requests that this one passes on. */
  readonly hopKey?: string | undefined;
  /** Set if the worker accepts the connections over which other workers call its keys. */
  readonly takesCalls?: true | undefined;
  /** Set if the broker cannot move data between shards, so that its resources must not get more. */
  readonly fixedShards?: true | undefined;
}

type Labelled = Pick<Broker, 'labels'> | undefined;

/** Returns the labels that state these traits. */
export function traitLabels(traits: Traits): Record<string, string> {
  const names = Object.keys(LABELS) as (keyof Traits)[];
  return Object.fromEntries(
    names.flatMap((name) => (traits[name] === undefined ? [] : [[LABELS[name], String(traits[name])]])),
  );
}

/** Returns the release that a worker runs. All workers that name no release share the empty release. */
export function releaseOf(worker: Labelled): string {
  return worker?.labels?.[LABELS.release] ?? '';
}

export function hopKeyOf(worker: Labelled): string | undefined {
  return worker?.labels?.[LABELS.hopKey];
}

export function takesCalls(worker: Labelled): boolean {
  return worker?.labels?.[LABELS.takesCalls] === 'true';
}

/** Whether the broker's resources must not get more shards. An operator's labels cannot take back what it has registered. */
export function hasFixedShards({ labels, registered }: Pick<Broker, 'labels' | 'registered'>): boolean {
  return [labels, registered?.labels].some((each) => each?.[LABELS.fixedShards] === 'true');
}

/** How long a hand-over to this broker waits for it to prepare, ms; 0 if it does not prepare. */
export function prepareMsOf(broker: Labelled): number {
  return readTimeLabel(broker, LABELS.prepareMs, MAX_TRAIT_MS);
}

/** How long a planned move waits for the running work of this worker, ms; 0 if it reports none. */
export function moveWaitMsOf(worker: Labelled): number {
  return readTimeLabel(worker, LABELS.moveWaitMs, MAX_WORK_WAIT_MS);
}

/** How long a stop of this worker waits for its running work, ms. */
export function stopWaitMsOf(worker: Labelled): number {
  return readTimeLabel(worker, LABELS.stopWaitMs, MAX_WORK_WAIT_MS);
}

/** How long this broker may take to drain a fenced shard, ms. */
export function fenceTimeoutOf(broker: Labelled, { fenceTimeoutMs }: Pick<Policy, 'fenceTimeoutMs'>): number {
  const handOverMs = readTimeLabel(broker, LABELS.handOverMs, 2 * MAX_TRAIT_MS);
  return handOverMs === 0 ? fenceTimeoutMs : Math.max(fenceTimeoutMs, handOverMs + REPORT_MS);
}

function readTimeLabel(broker: Labelled, label: string, maxMs: number): number {
  const ms = Number(broker?.labels?.[label]);
  return ms > 0 ? Math.min(Math.ceil(ms), maxMs) : 0;
}
