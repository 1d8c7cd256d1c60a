// What a preview says beside the harm to clients: why the change does not work, and what else to know.
import { finish, ShareTable } from '../../../placement/layout/index.ts';
import { isService, type ClusterFile } from '../../../placement/model/index.ts';
import { stopText } from '../../../placement/model/layout/stop.ts';
import { raisedLosses } from '../../../placement/model/layout/zone-losses.ts';
import { riskSentences } from '../../../placement/model/layout/zone-risks.ts';
import type { Phase } from '../../../placement/what-if/index.ts';
import { firstLines, firstOf } from '../../../src/platform/text/lists.ts';
import { durationText } from '../../../src/views/duration.ts';
import { isGone, isWorker } from '../brokers/state.ts';
import { capitalized, counted } from '../ui/text.ts';

const MAX_ALIKE = 3;
/** An operator ends these waits, so they do not keep a drain from finishing. */
const OPERATOR_WAITS = new Set(['paused', 'broker_paused', 'resource_paused', 'cancelled']);

export interface Warnings {
  /** Why the change does not do what it is meant to; `null` if it does. */
  readonly failure: { readonly headline: string; readonly lines: readonly string[] } | null;
  /** These are no verdict on the change. */
  readonly notes: readonly string[];
}

interface Trial {
  readonly before: ClusterFile;
  readonly last: Phase;
  /** The brokers that the change drains. */
  readonly drained: ReadonlySet<string>;
  /** Returns the cluster at the end, if these cordons ended too. */
  readonly withoutCordons: (ids: readonly string[]) => ClusterFile;
}

export function warningsOf(trial: Trial): Warnings {
  const { before, last, drained } = trial;
  const drains = unfinishedDrains(trial);
  const own = drains.filter(({ id }) => drained.has(id));
  const texts = (some: readonly Drain[]): string[] =>
    firstLines(
      some.map(({ text }) => text),
      MAX_ALIKE,
    );
  const stops = (last.cluster.stops ?? []).map(
    (stop) => `${capitalized(stopText(stop))}. This preview leaves them out.`,
  );
  const headline = own.every(({ isWaiting }) => isWaiting)
    ? 'The drain would wait'
    : 'The drain could not finish';
  return {
    failure: own.length > 0 ? { headline, lines: texts(own) } : uselessBrokers(before, last.cluster),
    notes: [
      ...texts(drains.filter((drain) => !own.includes(drain))),
      ...firstLines(stops, MAX_ALIKE),
      ...dampingNotes(before, last),
      ...zoneNotes(before, last),
    ],
  };
}

interface Drain {
  readonly id: string;
  readonly isWaiting: boolean;
  readonly text: string;
}

/** Returns the shards that are left on each broker that drains. */
function leftOnDraining({ brokers, assignments }: ClusterFile): Map<string, Set<string>> {
  const draining = new Set(brokers.filter((broker) => broker.drain && !isGone(broker)).map(({ id }) => id));
  const left = new Map<string, Set<string>>();
  for (const { shard, replicas } of assignments)
    for (const id of replicas) if (draining.has(id)) left.set(id, (left.get(id) ?? new Set()).add(shard));
  return left;
}

function unfinishedDrains({ last: { cluster, waiting }, withoutCordons }: Trial): Drain[] {
  const left = leftOnDraining(cluster);
  const cordoned = cluster.brokers.filter(({ cordon, drain }) => cordon && !drain).map(({ id }) => id);
  const stillLeft = left.size > 0 && cordoned.length > 0 ? leftOnDraining(withoutCordons(cordoned)) : left;
  return Array.from(left, ([id, shards]) => {
    const stays = `${counted(shards.size, 'copy stays', 'copies stay')} on it`;
    const wait = waiting.find(({ shard }) => shards.has(shard));
    if (wait !== undefined && OPERATOR_WAITS.has(wait.reason))
      return { id, isWaiting: true, text: `The drain of ${id} waits: ${stays}, because ${wait.detail}.` };
    const remedy = stillLeft.has(id) ? 'Add a broker' : `Uncordon ${firstOf(cordoned)}`;
    const text = `The drain of ${id} cannot finish: ${stays}, because no other broker can take more. ${remedy} first.`;
    return { id, isWaiting: false, text };
  });
}

/** A simulation waits until no broker is damped, which a reader would not expect. */
function dampingNotes(before: ClusterFile, { cluster, virtualMs }: Phase): string[] {
  const freed = new Set(cluster.brokers.filter((row) => !row.damping && !isGone(row)).map(({ id }) => id));
  const damped = before.brokers.filter(({ id, damping }) => damping && freed.has(id)).map(({ id }) => id);
  if (damped.length === 0) return [];
  const who = `${firstOf(damped)} ${damped.length === 1 ? 'is' : 'are'} damped`;
  return [
    `${who}. This preview looks ${durationText(virtualMs)} ahead, to when that has ended. Moves to them begin only then, and not if they fail again.`,
  ];
}

function uselessBrokers(before: ClusterFile, { brokers, resources }: ClusterFile): Warnings['failure'] {
  const known = new Set(before.brokers.map(({ id }) => id));
  const hasNewBroker = brokers.some((broker) => !known.has(broker.id) && !isWorker(broker));
  if (!hasNewBroker || resources.length === 0 || !resources.every(isService)) return null;
  return {
    headline: 'New brokers would get nothing',
    lines: ['Only workers can run a service. Choose “Add workers”.'],
  };
}

/** Says where the loss of a zone would stop more shards at the end of a simulation than in the cluster that it starts from. */
function zoneNotes(start: ClusterFile, { levels: { zoneLosses: after } }: Phase): string[] {
  if (after === undefined) return [];
  const before = finish(ShareTable.of(start).zoneFigures()).zoneLosses;
  if (before === undefined) return [];
  return riskSentences(raisedLosses(before, after)).map((text) => `${capitalized(text)}.`);
}
