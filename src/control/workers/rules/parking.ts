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
import type { IncidentOf, Ruling, Verdict } from '../incidents.ts';
import { ofNewReleases } from './parked-retries.ts';

/** If more than this part of a resource would be parked, the cause is hardly in the shards. One may always be. */
const MOST_PARKED_PART = 0.25;

type Suspect = IncidentOf<'crashes'>;

/** Returns those that still exist, and have been in a crash lately. */
export function stillSuspected({ state, nowMs }: Facts, suspects: readonly Suspect[]): Suspect[] {
  return suspects.filter(
    ({ shard, atMs }) => nowMs - atMs < TIMES.suspectedMs && state.assignments.has(shard),
  );
}

/** One more crash parks a resumed shard again. A new release begins with the first back-off. */
export function judgeResumption(
  facts: Facts,
  suspects: readonly Suspect[],
  shard: string,
  parked: Parked,
): Ruling {
  const { crashes, on, atMs, untilMs } = parked;
  const others = suspects.filter((each) => each.shard !== shard);
  if (untilMs === null) return { commands: [], incidents: others };
  const isNewRelease = ofNewReleases(facts.workersOf(splitShard(shard).resource), parked).length > 0;
  const suspect: Suspect = {
    kind: 'crashes',
    shard,
    crashes: Math.max(crashes, CRASHES_TO_PARK),
    independent: INDEPENDENT_TO_PARK,
    missed: 0,
    on,
    atMs: facts.nowMs,
    parkedMs: isNewRelease ? undefined : untilMs - atMs,
  };
  return { commands: [], incidents: [...others, suspect] };
}

/** @param atMs when it was last heard: its successor may have registered before the crash is noticed */
export function judgeCrash(
  facts: Facts,
  suspects: readonly Suspect[],
  worker: BrokerRow,
  atMs: number,
): Ruling {
  const { state } = facts;
  if (policyInForce(state.policy).dampForMs === 0) return { commands: [], incidents: suspects };
  const known = new Map(suspects.map((each) => [each.shard, each]));
  const involved = ownedBy(state, worker)
    .map(({ shard }) => involvementOf(shard, known.get(shard), worker, atMs))
    .sort((a, b) => b.suspicion.crashes - a.suspicion.crashes);
  const bystanders = suspects.map((each) => asBystander(each, worker));
  const [first, ...others] = involved;
  if (first === undefined) return { commands: [], incidents: bystanders };
  if (isSpare(worker, 'trying') && others.length === 0) return park(facts, bystanders, first.suspicion);
  // A lead of one crash may be a coincidence, unless the other shard has sat the last crash out.
  const isAlone = others.every(
    ({ suspicion, lastAtMs }) =>
      first.suspicion.crashes - suspicion.crashes > Number(lastAtMs === first.lastAtMs),
  );
  const blame = blameFor({ kind: 'crash', ...first, isAlone, isUntried: worker.untried === true });
  if (blame === 'release') return { commands: [], incidents: suspects };
  if (blame === 'shard' && mayPark(state, first.suspicion.shard, worker))
    return park(facts, bystanders, first.suspicion);
  const all = [...bystanders, ...involved.map(({ suspicion }) => suspicion)];
  return { commands: [], incidents: [...new Map(all.map((each) => [each.shard, each])).values()] };
}

function involvementOf(
  shard: string,
  before: Suspect | undefined,
  worker: BrokerRow,
  atMs: number,
): { suspicion: Suspect; isIndependent: boolean; lastAtMs: number | undefined } {
  const { crashes = 0, independent = 0, missed = 0, on = [], parkedMs } = before ?? {};
  const isIndependent = before === undefined || isIndependentOf(before, worker);
  const suspicion: Suspect = {
    kind: 'crashes',
    shard,
    crashes: crashes + 1,
    independent: independent + Number(isIndependent),
    missed,
    on: [...on, worker.id].slice(-MOST_NAMED_CRASHES),
    atMs,
    parkedMs,
  };
  return { suspicion, isIndependent, lastAtMs: before?.atMs };
}

/** A crash in its service that a shard does not explain speaks for that shard. */
function asBystander(suspect: Suspect, crashed: BrokerRow): Suspect {
  const counts =
    crashed.untried !== true && resourcesOf(crashed).includes(splitShard(suspect.shard).resource);
  return counts ? { ...suspect, missed: suspect.missed + 1 } : suspect;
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

/** The crashes are explained now. They count neither against the other shards, nor against the workers. */
function park(facts: Facts, suspects: readonly Suspect[], { shard, crashes, on, parkedMs }: Suspect): Ruling {
  const forMs = parkedMs === undefined ? TIMES.firstBackOffMs : backOffMs(parkedMs, 1);
  const undampings = facts
    .workersOf(splitShard(shard).resource)
    .filter((row) => row.damping && !hasFailingHandlers(row) && !row.untried)
    .map(({ id }): Verdict => ({ type: 'setMode', broker: id, mode: 'damping', forMs: null, reason: '' }));
  return {
    commands: [{ type: 'parkShard', shard, reason: '', crashes, on, forMs }, ...undampings],
    incidents: suspects.filter((other) => other.shard !== shard && other.on.some((id) => !on.includes(id))),
  };
}
