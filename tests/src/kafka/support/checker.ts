// Judges the files of a plan by Kafka's rules. It reads only their text, and shares no code with the adapter.
import { expect } from 'vitest';
import { fewestHandOvers } from '../../../placement/oracle.ts';
import type { TestBrokers, TestPartition } from './clusters.ts';

/** A cluster, and what the operator asks for. */
export interface Request {
  readonly partitions: readonly TestPartition[];
  readonly live: TestBrokers;
  readonly remove: readonly number[];
  readonly exclude: readonly string[];
  readonly replicationFactor: number | undefined;
  readonly only: 'leaders' | 'remove' | undefined;
  readonly zonePolicy: 'zone' | 'broker';
  readonly reorderFollowers: boolean;
  readonly maxMovesPerBroker: number;
}

type Files = ReadonlyMap<string, string>;
type State = readonly TestPartition[];
type Entry = Pick<TestPartition, 'topic' | 'partition' | 'replicas'>;

const keyOf = ({ topic, partition }: Omit<Entry, 'replicas'>) => `${topic}/${partition}`;
const lacking = (a: readonly number[], b: readonly number[]) => a.filter((id) => !b.includes(id));
const replicasOf = (state: State) => state.map(({ replicas }) => replicas.join());

/** Returns the new copies and the changes of preferred leaders between two states. */
export function distance(from: State, to: State) {
  return {
    copies: to.reduce((sum, { replicas }, i) => sum + lacking(replicas, from[i]!.replicas).length, 0),
    leaderChanges: to.filter(({ replicas }, i) => replicas[0] !== from[i]!.replicas[0]).length,
  };
}

function entries(files: Files, name: string, state: State): Map<string, Entry> {
  const { partitions } = JSON.parse(files.get(name)!) as { partitions: Entry[] };
  const byKey = new Map(partitions.map((entry) => [keyOf(entry), entry]));
  expect(partitions.length, `${name} is empty`).toBeGreaterThan(0);
  expect(byKey.size, `${name} has a partition twice`).toBe(partitions.length);
  expect(state.filter((each) => byKey.has(keyOf(each))).length, `${name} invents a partition`).toBe(
    byKey.size,
  );
  return byKey;
}

/** What Kafka does with a reassignment: the leader stays while it has a replica. */
function reassigned(state: State, files: Files, name: string): State {
  expect(JSON.parse(files.get(name)!)).toMatchObject({ version: 1 });
  const wanted = entries(files, name, state);
  return state.map((each) => {
    const replicas = wanted.get(keyOf(each))?.replicas;
    if (replicas === undefined) return each;
    expect(replicas, `${name} changes nothing of ${keyOf(each)}`).not.toEqual(each.replicas);
    expect(new Set(replicas).size).toBe(replicas.length);
    expect(replicas.length > 0 && replicas.every(Number.isInteger)).toBe(true);
    return {
      ...each,
      replicas,
      isr: replicas,
      leader: replicas.find((id) => id === each.leader) ?? replicas[0]!,
    };
  });
}

function elected(state: State, files: Files, name: string): State {
  const named = entries(files, name, state);
  return state.map((each) => {
    if (!named.has(keyOf(each))) return each;
    expect(each.isr, `the election of ${keyOf(each)} fails`).toContain(each.replicas[0]);
    return { ...each, leader: each.replicas[0]! };
  });
}

/** Runs the steps of a plan from their own files. Returns the state after each, beginning with the start. */
function run(start: State, files: Files, suffix: '' | '-rollback'): State[] {
  const { steps, moves } = JSON.parse(files.get('plan.json')!) as {
    steps: { name: string; kind: string }[];
    moves: (Omit<Entry, 'replicas'> & { step: string; from: number[]; to: number[] })[];
  };
  const states = [start];
  for (const { name, kind } of suffix === '' ? steps : steps.toReversed()) {
    const number = name.replace('elect-', '').padStart(3, '0');
    const before = states.at(-1)!;
    if (kind === 'election') {
      if (suffix === '') states.push(elected(before, files, `elect-${number}.json`));
      continue;
    }
    const stem = `batch-${number}${suffix}`;
    expect(
      [...entries(files, `${stem}.json`, before).values()].map((entry) => [keyOf(entry), entry.replicas]),
    ).toEqual(
      moves
        .filter(({ step }) => step === name)
        .map((move) => [keyOf(move), suffix === '' ? move.to : move.from]),
    );
    states.push(elected(reassigned(before, files, `${stem}.json`), files, `${stem}-elect.json`));
  }
  return states;
}

/** The live brokers that have replicas, but none in sync. */
export function brokenOf({ partitions, live, remove }: Request): number[] {
  const active = partitions.flatMap(({ leader, isr }) => (leader === null ? [] : isr));
  const used = partitions.flatMap(({ replicas }) => replicas);
  return lacking([...live.keys()], [...remove, ...active]).filter((id) => used.includes(id));
}

function isMovable({ topic, replicas, leader, isr }: TestPartition, request: Request): boolean {
  const { remove, replicationFactor = replicas.length, only, exclude, live } = request;
  if (exclude.includes(topic) || leader === null) return false;
  if (replicationFactor !== replicas.length || replicas.some((id) => remove.includes(id))) return true;
  return only !== 'remove' && replicas.every((id) => isr.includes(id) && live.has(id));
}

function checkPartition(from: TestPartition, to: TestPartition, request: Request, broken: number[]): void {
  const { live, remove, only } = request;
  const name = keyOf(from);
  if (!isMovable(from, request)) return expect(to, name).toEqual(from);
  const targets = lacking([...live.keys()], remove);
  expect(lacking(to.replicas, targets), `${name} is on a broker that is not live, or is removed`).toEqual([]);
  expect(
    lacking(to.replicas, from.replicas).filter((id) => broken.includes(id)),
    `${name} gets a broken broker`,
  ).toEqual([]);
  expect(to.replicas.length, name).toBe(request.replicationFactor ?? from.replicas.length);
  expect(to.leader, `${name} is not led by its preferred leader`).toBe(to.replicas[0]);
  const gone = lacking(from.replicas, to.replicas);
  if (only !== undefined) expect(gone, name).toEqual(from.replicas.filter((id) => remove.includes(id)));
  const isSame =
    to.leader === from.replicas[0] && gone.length === 0 && to.replicas.length === from.replicas.length;
  if (isSame && !request.reorderFollowers) expect(to.replicas, name).toEqual(from.replicas);
  if (request.zonePolicy === 'broker') return;
  const racks = (ids: readonly number[]) => new Set(ids.map((id) => live.get(id) ?? id)).size;
  const possible = Math.min(racks(lacking(targets, broken)), to.replicas.length);
  const before = racks(from.replicas.filter((id) => live.has(id)));
  expect(racks(to.replicas), `racks of ${name}`).toBeGreaterThanOrEqual(
    only === undefined ? possible : Math.min(before, possible),
  );
}

/** Leaders are as level as possible if no chain of hand-overs leads to a broker that has two fewer. */
function checkLeaders(start: State, end: State, request: Request, broken: number[]): void {
  const targets = lacking([...request.live.keys()], [...request.remove, ...broken]);
  for (const name of new Set(start.map(({ topic }) => topic))) {
    const own = end.flatMap(({ topic, replicas }, i) => {
      const stays = request.only === 'remove' && !request.remove.includes(start[i]!.replicas[0]!);
      if (stays) expect(replicas[0]).toBe(start[i]!.replicas[0]);
      const isFree = !stays && isMovable(start[i]!, request);
      const choices = !isFree ? [] : request.only === undefined ? targets : lacking(replicas, broken);
      return topic === name ? [{ leader: replicas[0], choices }] : [];
    });
    const count = (id: number) => own.filter(({ leader }) => leader === id).length;
    for (const giver of targets) {
      const reached = new Set([giver]);
      for (const from of reached)
        for (const { leader, choices } of own) if (leader === from) for (const id of choices) reached.add(id);
      expect(count(giver) - Math.min(...[...reached].map(count)), `leaders of ${name}`).toBeLessThanOrEqual(
        1,
      );
    }
  }
}

/**
 * A plan changes no more leaders than its replicas need, by the oracle. A topic whose partitions differ in their number of
 * replicas is planned in rounds, so a plan for one promises only that its leaders are level.
 */
export function checkLeaderChanges(request: Request, end: State): void {
  const { partitions: start, only, remove } = request;
  const factors = new Set(end.map(({ topic, replicas }) => `${topic} ${replicas.length}`));
  if (only === undefined && factors.size > new Set(end.map(({ topic }) => topic)).size) return;
  const broken = brokenOf(request);
  const shards = end.map(({ topic, replicas }, i) => {
    const [from, to] = [start[i]!.replicas[0]!, replicas[0]!];
    const isFree = isMovable(start[i]!, request) && (only !== 'remove' || remove.includes(from));
    return {
      resource: topic,
      from,
      to,
      copies: replicas.filter((id) => id === to || (isFree && !broken.includes(id))),
    };
  });
  expect(distance(start, end).leaderChanges, 'leader changes').toBe(fewestHandOvers(shards));
}

/** 0 for a repair, 1 for a drain, and 2 for levelling. */
function needOf(from: TestPartition, to: TestPartition, { live, remove }: Request): number {
  const isLost = (id: number) => !live.has(id) || (remove.includes(id) && !from.isr.includes(id));
  if (from.replicas.some(isLost) || to.replicas.length > from.replicas.length) return 0;
  return from.replicas.some((id) => remove.includes(id)) ? 1 : 2;
}

function checkBatches(states: readonly State[], request: Request): void {
  const { maxMovesPerBroker } = request;
  const needs = states
    .slice(1)
    .flatMap((after, step) =>
      states[step]!.flatMap((from, i) =>
        from.replicas.join() === after[i]!.replicas.join() ? [] : [needOf(from, after[i]!, request)],
      ),
    );
  expect(needs, 'the batches are not in the order of need').toEqual(needs.toSorted((a, b) => a - b));
  states.slice(1).forEach((after, step) => {
    const before = states[step]!;
    const involved = after.flatMap(({ replicas }, i) => {
      const old = before[i]!;
      const gained = lacking(replicas, old.replicas);
      return gained.length === 0
        ? []
        : [...new Set([...gained, ...lacking(old.replicas, replicas), old.leader])];
    });
    for (const id of new Set(involved))
      expect(involved.filter((other) => other === id).length).toBeLessThanOrEqual(maxMovesPerBroker);
  });
}

/** Checks a plan, and returns the states that it passes through, from the start to the end. */
export function checkPlan(request: Request, files: Files): State[] {
  const start = request.partitions;
  const states = run(start, files, '');
  const end = states.at(-1)!;
  const broken = brokenOf(request);
  start.forEach((from, i) => checkPartition(from, end[i]!, request, broken));
  checkLeaders(start, end, request, broken);
  checkBatches(states, request);
  expect(replicasOf(files.has('final.json') ? reassigned(start, files, 'final.json') : start)).toEqual(
    replicasOf(end),
  );
  const back = run(end, files, '-rollback');
  const distinct = (all: State[]) => [...new Set(all.map((state) => replicasOf(state).join(' ')))];
  expect(distinct(back)).toEqual(distinct(states).reverse());
  back.at(-1)!.forEach(({ replicas, leader }, i) => {
    expect(replicas).toEqual(start[i]!.replicas);
    if (replicas.join() !== end[i]!.replicas.join()) expect(leader).toBe(replicas[0]);
  });
  return states;
}
