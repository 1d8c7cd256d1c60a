// Finds the workers on which keys fail to load more often than on their peers.
//
// The share of a worker's loads that fail says little. A worker that has all good keys in memory loads only bad ones,
// while a worker that has just joined loads mostly good ones. But bad keys are spread evenly over the shards, and are
// never in memory. So sound workers fail equally many keys for each shard in the same time.
//
// The comparison is Wald's sequential test, so it takes as long as the traffic needs to give an answer.
import type { WorkerKeyLoads } from '../model/index.ts';
import { hasLoaded, isMostlyCertain, keepsFailing } from './failing-key-loads.ts';
import { TIMES } from './times.ts';

/** The test decides whether a worker fails as many keys as its peers, or this many times as many. */
const FACTOR = 2;
/** The evidence that a sound worker reaches in one comparison of a thousand. */
const ENOUGH = Math.log(1_000);
/** A comparison takes at least this long, because the heartbeats of the workers come at different times, ms. */
const LEAST_MS = 3_000;

interface Comparison {
  readonly sinceMs: number;
  /** The logarithm of the odds that the worker fails more keys than its peers. */
  readonly evidence: number;
}

/** The last report of each worker and resource, with a comparison if the worker keeps failing. */
export type FailureRates = ReadonlyMap<
  string,
  { readonly loads: WorkerKeyLoads; readonly comparison?: Comparison }
>;

/** The keys of each kind that have failed between two reports, and the shards in which they could. */
type Tally = Readonly<Record<'failed' | 'certain' | 'shards', number>>;

const NOTHING: Tally = { failed: 0, certain: 0, shards: 0 };

/** Adds the latest reports to the comparisons. A worker's comparison ends when it loads a key. */
export function followFailureRates(
  earlier: FailureRates,
  all: readonly WorkerKeyLoads[],
  nowMs: number,
): FailureRates {
  if (!all.some((loads) => keepsFailing(loads, nowMs))) return new Map();
  const peers = tallyPeers(earlier, all);
  return new Map(
    all.map((loads) => {
      const id = idOf(loads);
      if (!keepsFailing(loads, nowMs)) return [id, { loads }];
      const before = earlier.get(id);
      if (before?.comparison === undefined || isSpent(before.comparison, nowMs))
        return [id, { loads, comparison: { sinceMs: nowMs, evidence: 0 } }];
      const { sinceMs, evidence } = before.comparison;
      const kind = isMostlyCertain(loads.failed) ? 'certain' : 'failed';
      const more = weigh(tally(before.loads, loads), peers.get(loads.resource) ?? NOTHING, kind);
      return [id, { loads, comparison: { sinceMs, evidence: evidence + more } }];
    }),
  );
}

export function failsMoreOften(rates: FailureRates, loads: WorkerKeyLoads, nowMs: number): boolean {
  const comparison = rates.get(idOf(loads))?.comparison;
  return comparison !== undefined && comparison.evidence >= ENOUGH && nowMs - comparison.sinceMs >= LEAST_MS;
}

/** Whether a comparison should begin again, so that a long sound time does not hide a later fault. */
function isSpent({ sinceMs, evidence }: Comparison, nowMs: number): boolean {
  return evidence < 0 && nowMs - sinceMs >= TIMES.lastRetryMs;
}

/** Returns, for each resource, the sum over the workers that load keys and are not being compared themselves. */
function tallyPeers(earlier: FailureRates, all: readonly WorkerKeyLoads[]): Map<string, Tally> {
  const sums = new Map<string, Tally>();
  for (const loads of all.filter(hasLoaded)) {
    const before = earlier.get(idOf(loads));
    if (before === undefined || before.comparison !== undefined) continue;
    const [sum, { failed, certain, shards }] = [
      sums.get(loads.resource) ?? NOTHING,
      tally(before.loads, loads),
    ];
    sums.set(loads.resource, {
      failed: sum.failed + failed,
      certain: sum.certain + certain,
      shards: sum.shards + shards,
    });
  }
  return sums;
}

function tally(before: WorkerKeyLoads, now: WorkerKeyLoads): Tally {
  const added = (kind: 'failed' | 'certain'): number =>
    Math.max(0, (now.counts?.[kind] ?? 0) - (before.counts?.[kind] ?? 0));
  return { failed: added('failed'), certain: added('certain'), shards: now.counts?.shards ?? 0 };
}

function weigh(own: Tally, peers: Tally, kind: 'failed' | 'certain'): number {
  if (own.shards === 0) return 0;
  const share = own.shards / (own.shards + peers.shards);
  return own[kind] * Math.log(FACTOR) - (own[kind] + peers[kind]) * Math.log(1 + (FACTOR - 1) * share);
}

function idOf({ resource, broker }: WorkerKeyLoads): string {
  return `${resource} ${broker}`;
}
