// Finds the shard that the crashes of workers have in common, and parks it.
import {
  hasFailingHandlers,
  MOST_NAMED_CRASHES,
  policyInForce,
  splitShard,
  type Parked,
} from '../../../../placement/model/index.ts';
import {
  backOffMs,
  blameFor,
  CRASHES_TO_PARK,
  INDEPENDENT_TO_PARK,
  isIndependentOf,
  isSpare,
  resourcesOf,
  TIMES,
} from '../../../../placement/service/index.ts';
import type { BrokerRow, StateView } from '../../../state/index.ts';
import { hasShard, ownedBy, type Facts } from '../facts.ts';
import { ofKind, type Incident, type Memory, type Ruling, type Suspect, type Verdict } from '../incidents.ts';
import { findNewReleaseWorkers } from './parked-retries.ts';

/**
 * At most this fraction of a resource's shards is parked, because if more crash their workers, the cause is
 * hardly in the shards. One shard may always be parked.
 */
const MOST_PARKED_PART = 0.25;

/** Returns the suspects that have not been in a crash lately, and can be forgotten. */
export function expiredSuspects({ nowMs }: Facts, { suspects }: Memory): string[] {
  const expired: string[] = [];
  for (const { shard, atMs } of suspects.values()) {
    if (nowMs - atMs < TIMES.suspectedMs) break;
    expired.push(shard);
  }
  return expired;
}

/**
 * Makes a shard that is no longer parked a suspect at once, so that one more crash parks it again. If a new
 * release is running, the back-off starts again from its first length.
 */
export function judgeResumption(facts: Facts, { incidents }: Memory, shard: string, parked: Parked): Ruling {
  const { crashes, on, atMs, untilMs } = parked;
  if (untilMs === null) return { commands: [], incidents, cleared: [shard] };
  const { resource } = splitShard(shard);
  const isNewRelease = findNewReleaseWorkers(facts.workersOf(resource), parked).length > 0;
  const suspect: Suspect = {
    shard,
    serial: crashCounts(incidents).get(resource) ?? 0,
    crashes: Math.max(crashes, CRASHES_TO_PARK),
    independent: INDEPENDENT_TO_PARK,
    missed: 0,
    on,
    atMs: facts.nowMs,
    parkedMs: isNewRelease ? undefined : untilMs - atMs,
  };
  return { commands: [], incidents, suspected: [suspect] };
}

/**
 * Counts a worker's crash against the worker's shards, and parks a shard if the evidence is enough.
 *
 * @param atMs - when the worker was last heard. Its successor may have registered before the crash is noticed
 */
export function judgeCrash(facts: Facts, memory: Memory, worker: BrokerRow, atMs: number): Ruling {
  const { state } = facts;
  if (policyInForce(state.policy).dampForMs === 0) return { commands: [], incidents: memory.incidents };
  const incidents = worker.untried === true ? memory.incidents : withCrashOf(worker, memory.incidents);
  const counts = crashCounts(incidents);
  const involved = ownedBy(state, worker)
    // Skip a shard that has been waiting since the crash of an earlier process, because it never ran in this
    // process.
    .filter(
      ({ inSync }) =>
        inSync.includes(worker.id) || state.brokers.get(worker.id)?.incarnation !== worker.incarnation,
    )
    .map(({ shard }) =>
      recordInvolvement(memory.suspects.get(shard), worker, {
        shard,
        atMs,
        serial: counts.get(splitShard(shard).resource) ?? 0,
      }),
    )
    .sort((a, b) => b.suspicion.crashes - a.suspicion.crashes);
  const [first, ...others] = involved;
  if (first === undefined) return { commands: [], incidents };
  // The top suspect must be clearly ahead of every other shard. A lead of one crash may be a coincidence,
  // unless the other shard was not in the previous crash.
  const isAlone = others.every(
    ({ suspicion, lastAtMs }) =>
      first.suspicion.crashes - suspicion.crashes > Number(lastAtMs === first.lastAtMs),
  );
  const blame = blameFor({ kind: 'crash', ...first, isAlone, isUntried: worker.untried === true });
  const excuse = { kind: 'excuse', worker: worker.id, incarnation: worker.incarnation, atMs } as const;
  const isRelapse = isSpare(worker, 'trying') && others.length === 0;
  if (isRelapse || (blame === 'shard' && mayPark(state, first.suspicion.shard, worker)))
    return park(facts, { ...memory, incidents: [...incidents, excuse] }, first.suspicion);
  return {
    commands: [],
    incidents,
    suspected: blame === 'release' ? [] : involved.map(({ suspicion }) => suspicion),
  };
}

function crashCounts(incidents: readonly Incident[]): Map<string, number> {
  return new Map(ofKind(incidents, 'crashes').map(({ resource, count }) => [resource, count]));
}

function withCrashOf(worker: BrokerRow, incidents: readonly Incident[]): Incident[] {
  const resources = resourcesOf(worker);
  const counts = crashCounts(incidents);
  return [
    ...incidents.filter((each) => each.kind !== 'crashes' || !resources.includes(each.resource)),
    ...resources.map((resource): Incident => ({
      kind: 'crashes',
      resource,
      count: (counts.get(resource) ?? 0) + 1,
    })),
  ];
}

function recordInvolvement(
  before: Suspect | undefined,
  worker: BrokerRow,
  crash: Pick<Suspect, 'shard' | 'serial' | 'atMs'>,
): { suspicion: Suspect; isIndependent: boolean; lastAtMs: number | undefined } {
  const { crashes = 0, independent = 0, on = [], parkedMs } = before ?? {};
  const isIndependent = before === undefined || isIndependentOf(before, worker);
  const suspicion: Suspect = {
    crashes: crashes + 1,
    independent: independent + Number(isIndependent),
    missed: before === undefined ? 0 : before.missed + crash.serial - before.serial - 1,
    on: [...on, worker.id].slice(-MOST_NAMED_CRASHES),
    parkedMs,
    ...crash,
  };
  return { suspicion, isIndependent, lastAtMs: before?.atMs };
}

function mayPark(state: StateView, shard: string, worker: BrokerRow): boolean {
  const protectsOthers = resourcesOf(worker).some((each) =>
    hasShard(state, each, (row) => row.shard !== shard && row.parked === undefined),
  );
  const { resource } = splitShard(shard);
  const { shards = 0 } = state.resources.get(resource) ?? {};
  let parked = 0;
  for (let number = 0; number < shards; number++)
    parked += Number(typeof state.assignments.get(`${resource}/${number}`)?.parked?.untilMs === 'number');
  return protectsOthers && (parked === 0 || parked + 1 <= MOST_PARKED_PART * shards);
}

/**
 * Parks a shard. That explains the crashes, so the other suspects of those crashes are cleared, and the
 * workers' damping ends.
 */
function park(
  facts: Facts,
  { incidents, suspects }: Memory,
  { shard, crashes, on, parkedMs }: Suspect,
): Ruling {
  const forMs = parkedMs === undefined ? TIMES.firstBackOffMs : backOffMs(parkedMs, 1);
  const explained = [...suspects.values()].filter((other) => other.on.every((id) => on.includes(id)));
  const undampings = facts
    .workersOf(splitShard(shard).resource)
    .filter((row) => row.damping && !hasFailingHandlers(row) && !row.untried)
    .map(({ id }): Verdict => ({ type: 'setMode', broker: id, mode: 'damping', forMs: null, reason: '' }));
  return {
    commands: [{ type: 'parkShard', shard, reason: '', crashes, on, forMs }, ...undampings],
    incidents,
    cleared: [shard, ...explained.map((other) => other.shard)],
  };
}
