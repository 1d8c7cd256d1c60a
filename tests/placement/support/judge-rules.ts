import { ok, strictEqual } from 'node:assert';
import type { Assignment, Broker, ClusterFile, Phase, Resource } from '../../../placement/index.ts';
import { Flow } from '../oracle.ts';
import { leadersAfterFirstPass } from './judge.ts';
import { hasCaps } from './trials.ts';

/** The rules of one resource, read from the rows. Shares no code with placement/. */
interface Allowed {
  readonly key: string;
  readonly resource: Resource;
  /** The shards whose leader serves. */
  readonly rows: readonly Assignment[];
  /** Live brokers that meet the constraints, those of them that take copies, and those that should lead. */
  readonly matching: readonly string[];
  readonly open: readonly string[];
  readonly leading: readonly string[];
  readonly rank: (id: string) => number;
}

const [DAMPED, CORDONED, LEAVING, MAINTENANCE] = [5, 6, 7, 8];

function meets({ labels = {}, zone }: Broker, { constraints }: Resource): boolean {
  const has = ([key, value]: [string, string]): boolean => labels[key] === value;
  const { brokers = {}, notBrokers = {}, zones = [zone], notZones = [] } = constraints ?? {};
  return (
    Object.entries(brokers).every(has) &&
    !Object.entries(notBrokers).some(has) &&
    zones.some((one) => one === zone) &&
    notZones.every((one) => one !== zone)
  );
}

function allowedIn({ brokers, resources, assignments, policy }: ClusterFile): Allowed[] {
  const byId = new Map(brokers.map((row) => [row.id, row]));
  return resources.map((resource) => {
    const key = `${resource.kind}:${resource.name}`;
    const matching = brokers
      .filter((row) => row.lifecycle === 'live' && meets(row, resource))
      .map(({ id }) => id);
    const rank = (id: string): number => {
      const { maintenance, cordon, damping, zone } = byId.get(id)!;
      if (maintenance || !matching.includes(id)) return maintenance ? MAINTENANCE : LEAVING;
      if (cordon || damping) return cordon ? CORDONED : DAMPED;
      return [...(resource.leaderZones ?? policy.leaderZones ?? []), zone].indexOf(zone);
    };
    const open = matching.filter((id) => rank(id) <= DAMPED);
    const leading = open.filter((id) => open.every((other) => rank(id) <= rank(other)));
    const rows = assignments.filter(
      ({ shard, leader, inSync }) =>
        shard.startsWith(`${key}/`) && byId.get(leader)!.lifecycle !== 'down' && inSync.includes(leader),
    );
    return { key, resource, rows, matching, open, leading, rank };
  });
}

/** The number of copies on brokers that are not live or break a constraint. */
export function misplacedIn(file: ClusterFile): number {
  return allowedIn(file).flatMap(({ rows, matching }) =>
    rows.flatMap(({ replicas }) => replicas.filter((id) => !matching.includes(id))),
  ).length;
}

/** Nothing goes where it may not be, and nothing leaves a broker on which it should stay. */
export function judgeAllowed(start: ClusterFile, { steps, cluster }: Phase): void {
  for (const { resource, rows, open, matching, rank } of allowedIn(cluster)) {
    for (const { shard, replicas } of rows) {
      const before = start.assignments.find((row) => row.shard === shard);
      const had = before?.replicas ?? [];
      for (const id of replicas) ok(had.includes(id) || open.includes(id), `${shard} got a copy on ${id}`);
      for (const { step, from, to } of steps.filter((each) => each.shard === shard)) {
        if (step === 'stage' || step === 'join') ok(open.includes(to!), `${shard} went to ${to}`);
        if (step === 'seat' || step === 'cutOver') ok(matching.includes(to!), `${shard} arrived at ${to}`);
        if (step !== 'stage') continue;
        ok(rank(from!) !== CORDONED, `${shard} left ${from}, which is cordoned`);
        ok(rank(to!) < DAMPED || rank(from!) > DAMPED, `${shard} went to ${to}, which is damped`);
      }
      if (had.length > resource.replicationFactor || before?.move) continue;
      ok(replicas.length >= had.length, `${shard} lost a copy`);
      for (const id of had)
        ok(replicas.includes(id) || open.includes(id) || !matching.includes(id), `${shard} left ${id}`);
    }
  }
}

/** Whatever is not as the rules want it at the end is stated, and without caps it has no remedy. */
export function judgeStated(
  { cluster, waiting, unplaceable, conflicts, steps }: Phase,
  isFree: boolean,
): void {
  const listed = new Set([...waiting, ...unplaceable].map(({ shard }) => shard));
  const live = cluster.brokers.filter(({ lifecycle }) => lifecycle === 'live');
  const states = (rule: string, name: string): boolean =>
    conflicts.some((row) => 'rule' in row && row.rule === rule && (row.resource ?? row.broker) === name);
  const zonesOf = (rows: Broker[]): number => new Set(rows.map(({ id, zone }) => zone ?? id)).size;
  for (const { key, resource, rows, matching, open, leading, rank } of allowedIn(cluster)) {
    const factor = Math.min(resource.replicationFactor, live.length);
    const clashes =
      matching.length < factor ||
      zonesOf(live.filter(({ id }) => matching.includes(id))) < Math.min(factor, zonesOf(live));
    if (clashes || isFree) strictEqual(states('constraints', key), clashes, `the constraints of ${key}`);
    if (leading.length < open.filter((id) => rank(id) < DAMPED).length)
      ok(states('leader_zones', key), `the leader zones of ${key}`);
    for (let n = 0; n < resource.shards; n++)
      ok(
        listed.has(`${key}/${n}`) || rows.some(({ shard }) => shard === `${key}/${n}`),
        `${key}/${n} has no leader`,
      );
    for (const row of rows) {
      const { shard, leader, replicas, inSync } = row;
      const isMisplaced = live.some(({ id }) => replicas.includes(id) && !matching.includes(id));
      const isShort = isMisplaced || replicas.length < factor;
      if (isShort || rank(leader) >= LEAVING) ok(listed.has(shard) || row.aim, `${shard} is not listed`);
      if (isShort && isFree)
        ok(
          open.every((id) => replicas.includes(id)),
          `${shard} could have another copy`,
        );
      const better = inSync.find((id) => open.includes(id) && rank(id) < rank(leader));
      ok(
        better === undefined ||
          row.aim ||
          steps.some((each) => each.shard === shard && each.reason === 'operator') ||
          rank(leader) === CORDONED,
        `${better} should lead ${shard}`,
      );
    }
  }
  if (cluster.assignments.some(({ aim }) => aim)) return;
  for (const { id, maxShards } of live) {
    const count = cluster.assignments.filter(({ replicas }) => replicas.includes(id)).length;
    strictEqual(states('max_shards', id), count > (maxShards ?? Infinity), `the cap of ${id}`);
  }
}

type Share = (broker: Broker) => number;
const floor = (share: number): number => Math.floor(share + 1e-9);
const ceiling = (share: number): number => Math.ceil(share - 1e-9);

/** A rank, a resource's squared distance, and a total's, in leadership moves. */
const [RANK, RESOURCE, TOTAL] = [1e12, 1e8, 1e3];

/**
 * Checks ranks, levels and the number of leadership moves against a plain flow with every arc written out. A move by
 * hand stands. Under caps the flow may use only the copies at the end, and says nothing if a cap cuts a share.
 */
export function judgeLeaders(start: ClusterFile, phase: Phase): void {
  const savesCopies = phase.layouts.some((made) => made.minimumLeaderMovesForCopies !== undefined);
  compareLeaders(start, phase, { countsMoves: !savesCopies, keepsCopies: false });
  if (savesCopies) compareLeaders(start, phase, { countsMoves: true, keepsCopies: true });
}

function compareLeaders(
  start: ClusterFile,
  phase: Phase,
  { countsMoves, keepsCopies }: { countsMoves: boolean; keepsCopies: boolean },
): void {
  const { cluster, layouts, steps } = phase;
  const first = leadersAfterFirstPass(start, phase);
  for (const { step, role, shard, from } of steps)
    if (step === 'abandon' && role === 'leader') first.set(shard, from!);
  const byHand = start.assignments.filter(
    ({ shard, move }) => move?.reason === 'operator' && move.to === first.get(shard),
  );
  const mayCopy = layouts.at(-1)?.sparesCopies === undefined && !hasCaps(start) && !keepsCopies;
  // More leaderships may move to bring one home, in a second layout, or for the copies if leaders end uneven.
  const isEven = layouts.every(({ objective }) => objective.after[1] === 0 && objective.after[2] === 0);
  const counts =
    countsMoves &&
    (isEven || (!mayCopy && !hasCaps(start))) &&
    layouts.length <= 1 &&
    start.assignments.every(({ home }) => home === undefined);
  const { brokers } = cluster;
  const sum = (of: (broker: Broker) => number): number => brokers.reduce((all, row) => all + of(row), 0);
  const byWeight =
    (count: number, among: readonly string[]): Share =>
    ({ id, weight }) =>
      among.includes(id) ? (count * weight) / sum((row) => Number(among.includes(row.id)) * row.weight) : 0;
  // Beside cordons the usual shares stand while they can be met.
  const chosen = (usual: Share, rest: Share): Share => {
    const bound = (round: typeof floor): number => sum((row) => (row.cordon ? 0 : round(usual(row))));
    return bound(floor) <= floor(sum(rest)) && floor(sum(rest)) <= bound(ceiling) ? usual : rest;
  };
  const uncordoned = allowedIn({ ...cluster, brokers: brokers.map(({ cordon: _cordon, ...row }) => row) });
  const all = allowedIn(cluster).map((allowed, r) => {
    const { leading, rank, matching, rows } = allowed;
    const shared = rows.filter(({ leader }) => rank(leader) !== CORDONED);
    const [usual, rest] = [byWeight(rows.length, uncordoned[r]!.leading), byWeight(shared.length, leading)];
    return { ...allowed, usual, rest, rows: shared.filter(({ leader }) => matching.includes(leader)) };
  });
  const inAll =
    (key: 'usual' | 'rest'): Share =>
    (row) =>
      all.reduce((n, each) => n + each[key](row), 0);
  if (brokers.some((row) => (row.maxShards ?? Infinity) < Math.max(inAll('usual')(row), inAll('rest')(row))))
    return;
  const flow = new Flow();
  const [source, sink] = [flow.node(), flow.node()];
  let reached = 0;
  const convex = (id: string, to: number, rows: readonly Assignment[], of: Share, unit: number): number => {
    const share = of(brokers.find((row) => row.id === id)!);
    const cost = (n: number): number => unit * Math.max(0, floor(share) - n, n - ceiling(share)) ** 2;
    const node = flow.node();
    rows.forEach((_, n) => flow.arc(node, to, 1, cost(n + 1) - cost(n)));
    reached += cost(rows.filter(({ leader }) => leader === id).length) - cost(0);
    return node;
  };
  const every = all.flatMap(({ rows }) => rows);
  const totals = new Map(
    cluster.brokers.map(({ id }) => [
      id,
      convex(id, sink, every, chosen(inAll('usual'), inAll('rest')), TOTAL),
    ]),
  );
  for (const { rows, matching, open, usual, rest, rank } of all) {
    const cells = new Map(
      matching.map((id) => [id, convex(id, totals.get(id)!, rows, chosen(usual, rest), RESOURCE)]),
    );
    for (const { shard, leader, replicas, inSync, home } of rows) {
      const [node, from] = [flow.node(), first.get(shard) ?? leader];
      const cost = (id: string): number => RANK * rank(id) + Number(counts && id !== from);
      const isLent = brokers.some(
        ({ id, maintenance, damping }) =>
          (id === home || id === from) && matching.includes(id) && (maintenance ?? damping),
      );
      const before = start.assignments.find((row) => row.shard === shard);
      const lagged = (id: string): boolean =>
        before?.replicas.includes(id) === true && !before.inSync.includes(id);
      const stays = (id: string): boolean =>
        id === leader || (id === from && (!(hasCaps(start) || keepsCopies) || inSync.includes(id)));
      const takes = (id: string): boolean =>
        open.includes(id) &&
        (inSync.includes(id) || (mayCopy && !isLent && !replicas.includes(id))) &&
        !lagged(id) &&
        !byHand.some((row) => row.shard === shard) &&
        (rank(id) < DAMPED || rank(from) > DAMPED);
      flow.arc(source, node, 1, 0);
      for (const id of matching) if (stays(id) || takes(id)) flow.arc(node, cells.get(id)!, 1, cost(id));
      reached += cost(leader);
    }
  }
  const excess = reached - flow.run(source, sink).cost;
  ok(excess === 0, `the leaders cost ${excess} more than those of the plain flow`);
}
