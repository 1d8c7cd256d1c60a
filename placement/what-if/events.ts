import {
  admittedFromMs,
  changeAfterConfirmation,
  changeAfterReopening,
  compareShards,
  countDown,
  dampingOnReturn,
  loadEvent,
  minInSyncProblem,
  modeRefusal,
  overridesOver,
  patched,
  patchLabels,
  policyEvent,
  readmitted,
  withName,
  resourceEvent,
  resourceId,
  resourceKey,
  shardKey,
  sizeEvent,
  splitShard,
  stopsRenamed,
  tooManyStops,
  verdictRefusal,
  withCancellation,
  withDrain,
  withFreeId,
  withMeasures,
  withMode,
  withoutCondition,
  withoutOptional,
  withOverride,
  withPause,
  type Assignment,
  type Broker,
  type Measures,
  type ModeChange,
  type Override,
  type PauseChange,
  type Policy,
  type Resource,
  type ResourceSettings,
  type Scope,
  type Step,
  type Stop,
} from '../model/index.ts';
import {
  operatorCancel,
  operatorCancelAll,
  operatorMove,
  type MoveRequest,
  type OperatorAnswer,
} from '../walk/index.ts';
import type { WhatIfCluster } from './cluster.ts';
import { depart, putGone, type DepartureAction } from './departures.ts';

/** The brokers and resources of a simulated cluster, by id and key. */
export interface WhatIfRows {
  readonly brokers: ReadonlyMap<string, Broker>;
  readonly resources: ReadonlyMap<string, Resource>;
}

/**
 * An event that changes a simulated cluster from outside (docs/reference/cluster-file.md, "Events"). `stream:x/*` names
 * every shard of a resource.
 */
export type WhatIfAction =
  | { readonly type: 'join'; readonly broker: Broker }
  | { readonly type: 'drain' | 'undrain' | 'down' | 'up' | 'remove'; readonly broker: string }
  | ({ readonly type: 'setMode' } & ModeChange)
  | { readonly type: 'override'; readonly broker: string; readonly change: Override }
  | { readonly type: 'create'; readonly resource: Resource }
  | { readonly type: 'delete'; readonly resource: string }
  | { readonly type: 'rename'; readonly resource: string; readonly to: string }
  | {
      readonly type: 'setBroker';
      readonly id: string;
      readonly patch: NonNullable<Broker['registered']>;
    }
  | {
      readonly type: 'setResource';
      readonly resource: string;
      /**
       * The changed settings. The labels are merged with the resource's labels, and `null` removes a label.
       */
      readonly patch: Partial<Omit<ResourceSettings, 'labels'>> & Pick<Override, 'labels'>;
    }
  | {
      readonly type: 'setResources' | 'deleteResources' | 'apply';
      /**
       * Returns the new resources by key; `null` deletes a resource. The function may throw `EventRefused`.
       */
      readonly changes: (rows: WhatIfRows) => ReadonlyMap<string, Resource | null>;
    }
  | { readonly type: 'setPolicy'; readonly patch: Partial<Policy> }
  | { readonly type: 'placement'; readonly verb: 'approve' | 'discard' | 'rebalance' }
  | ({ readonly type: 'move' } & MoveRequest)
  | DepartureAction
  | { readonly type: 'cancel'; readonly shard: string }
  | ({ readonly type: 'cancelAll' } & Scope)
  | ({ readonly type: 'pause' } & PauseChange)
  | { readonly type: 'measure'; readonly shards: readonly MeasureChange[] }
  | { readonly type: 'inSync'; readonly shard: string; readonly inSync: readonly string[] };

/** A new load or size for a shard. `null` makes the value unknown. */
type MeasureChange = { readonly shard: string } & { readonly [Key in keyof Measures]?: number | null };

/** The cluster cannot take this event in its present state. */
export class EventRefused extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'EventRefused';
  }
}

/**
 * Applies one event.
 *
 * @returns The steps that an operator request led to. They are carried out already.
 * @throws {EventRefused} If the cluster cannot take the event.
 */
export function applyAction(cluster: WhatIfCluster, action: WhatIfAction): readonly Step[] {
  if (action.type === 'move') {
    return matchRows(cluster, action.shard).map(({ shard }) =>
      carryOut(cluster, operatorMove(cluster.snapshot(), cluster.reports(), { ...action, shard })),
    );
  }
  if (action.type === 'cancel') {
    return matchRows(cluster, action.shard).map(({ shard }) => {
      const step = carryOut(cluster, operatorCancel(cluster.snapshot(), cluster.reports(), shard));
      const scope = { scope: 'shard', name: shard } as const;
      setStops(cluster, scope, withCancellation(cluster.stops, scope));
      return step;
    });
  }
  if (action.type === 'cancelAll') {
    setStops(cluster, action, withCancellation(cluster.stops, action));
    const { steps } = operatorCancelAll(cluster.snapshot(), cluster.reports(), action);
    for (const step of steps) cluster.carryOut(step);
    return steps;
  }
  applyChange(cluster, action);
  return [];
}

function applyChange(
  cluster: WhatIfCluster,
  action: Exclude<WhatIfAction, { readonly type: 'move' | 'cancel' | 'cancelAll' }>,
): void {
  switch (action.type) {
    case 'join':
      return join(cluster, action.broker);
    case 'drain':
    case 'undrain':
      return cluster.putBroker(withDrain(brokerOf(cluster, action.broker), action.type === 'drain'));
    case 'down':
      return down(cluster, action.broker);
    case 'up':
      return up(cluster, action.broker);
    case 'shutdown':
    case 'evict':
    case 'readmit':
    case 'unresponsive':
    case 'disk': {
      const refusal = depart(cluster, brokerOf(cluster, action.broker), action);
      if (refusal !== null) throw new EventRefused(refusal);
      return;
    }
    case 'remove':
      return remove(cluster, action.broker);
    case 'create':
      return create(cluster, action.resource);
    case 'rename':
      return rename(cluster, action.resource, action.to);
    case 'delete':
      return deleteResource(cluster, action.resource);
    case 'setBroker':
      return setBroker(cluster, action);
    case 'override':
      return cluster.putBroker(withOverride(brokerOf(cluster, action.broker), action.change));
    case 'setMode':
      return setMode(cluster, action);
    case 'setResource':
      return setResource(cluster, action);
    case 'setResources':
    case 'deleteResources':
    case 'apply':
      return putResources(cluster, action.changes(cluster));
    case 'setPolicy':
      return setPolicy(cluster, patched(cluster.facts.policy, action.patch));
    case 'placement':
      cluster.tell({ kind: action.verb });
      return action.verb === 'rebalance'
        ? cluster.note({ event: 'rebalance' })
        : judgeLayout(cluster, action.verb);
    case 'pause':
      return setStops(cluster, action, withPause(cluster.stops, action, cluster.nowMs));
    case 'measure':
      return measure(cluster, action.shards);
    case 'inSync':
      for (const row of matchRows(cluster, action.shard)) setInSync(cluster, row, action.inSync);
  }
}

function carryOut(cluster: WhatIfCluster, answer: OperatorAnswer): Step {
  if ('refused' in answer) throw new EventRefused(answer.refused);
  cluster.carryOut(answer.step);
  return answer.step;
}

function setStops(cluster: WhatIfCluster, { scope, name }: Scope, stops: readonly Stop[]): void {
  if (scope === 'broker') brokerOf(cluster, name);
  if (scope === 'resource') resourceAt(cluster, name);
  const tooMany = tooManyStops(stops);
  if (tooMany !== null) throw new EventRefused(tooMany);
  cluster.putStops(stops);
}

function judgeLayout(cluster: WhatIfCluster, verdict: 'approve' | 'discard'): void {
  const { layout } = cluster.facts;
  const refusal = verdictRefusal(cluster.facts, null);
  if (layout === null || refusal !== null) throw new EventRefused(String(refusal));
  if (verdict === 'discard' && cluster.queue.left.optional === 0)
    throw new EventRefused(`layout ${layout.id} has no optional move left`);
  cluster.facts = {
    ...cluster.facts,
    layout: { ...layout, [verdict === 'approve' ? 'approved' : 'discarded']: true },
  };
  if (verdict === 'approve') return;
  for (const row of cluster.assignments.values())
    cluster.put(withoutOptional(row, cluster.brokers, cluster.resourceOf(row.shard)));
}

function setPolicy(cluster: WhatIfCluster, policy: Policy): void {
  cluster.tell({ kind: 'policy', policy, previous: cluster.facts.policy });
  cluster.note(policyEvent(cluster.facts.policy, policy));
  cluster.facts = { ...cluster.facts, policy };
}

function putResource(cluster: WhatIfCluster, key: string, resource: Resource): void {
  const problem = minInSyncProblem(resource);
  if (problem !== null) throw new EventRefused(problem);
  cluster.tell({ kind: 'resource', resource, previous: cluster.resources.get(key) });
  cluster.note(resourceEvent(cluster.resources.get(key), resource));
  cluster.setResource(key, resource);
}

function join(cluster: WhatIfCluster, broker: Broker): void {
  if (cluster.brokers.has(broker.id)) throw new EventRefused(`broker ${broker.id} already exists`);
  cluster.putBroker({ ...broker, registeredAtMs: cluster.nowMs });
}

function setBroker(
  cluster: WhatIfCluster,
  { id, patch }: Extract<WhatIfAction, { type: 'setBroker' }>,
): void {
  const broker = brokerOf(cluster, id);
  cluster.putBroker({ ...broker, ...patch, ...overridesOver(broker, patch) });
}

function setMode(cluster: WhatIfCluster, change: ModeChange): void {
  const broker = brokerOf(cluster, change.broker);
  const refusal = modeRefusal(cluster.brokers, change);
  if (refusal !== null) throw new EventRefused(refusal);
  cluster.putBroker(withMode(broker, change, cluster.nowMs));
}

/** Simulates a broker that falls silent and is declared down. */
function down(cluster: WhatIfCluster, id: string): void {
  const broker = brokerOf(cluster, id);
  if (!cluster.serves(id)) throw new EventRefused(`broker ${id} is already ${broker.lifecycle}`);
  const downs = countDown(broker, cluster.nowMs, cluster.facts.policy);
  putGone(cluster, { ...withoutCondition(broker), ...downs, lifecycle: 'down', downSinceMs: cluster.nowMs });
}

/**
 * The broker returns with its data. Shards that it leads reopen at a new epoch; its other copies are in sync
 * one pass later.
 */
function up(cluster: WhatIfCluster, id: string): void {
  const broker = brokerOf(cluster, id);
  if (cluster.serves(id)) throw new EventRefused(`broker ${id} is ${broker.lifecycle}, not down`);
  if (admittedFromMs(broker) > cluster.nowMs)
    throw new EventRefused(`broker ${id} is evicted: readmit it first`);
  cluster.putBroker({
    ...readmitted(withoutCondition(broker)),
    ...dampingOnReturn(broker, cluster.nowMs, cluster.facts.policy),
    lifecycle: broker.drain ? 'draining' : 'live',
    incarnation: broker.incarnation + 1,
    registeredAtMs: cluster.nowMs,
    downSinceMs: null,
  });
  for (const row of cluster.rowsOn(id)) {
    if (!row.inSync.includes(id)) cluster.arriveAt(row.shard, id, cluster.pass + 2);
    if (row.leader !== id) continue;
    const opened = {
      ...changeAfterReopening(row),
      ...changeAfterConfirmation(row, (other) => cluster.serves(other)),
    };
    cluster.change(row, opened, { opensEpoch: true });
  }
}

function remove(cluster: WhatIfCluster, id: string): void {
  brokerOf(cluster, id);
  const shards = cluster.rowsOn(id).map((row) => row.shard);
  if (shards.length > 0) {
    const some = `${shards.slice(0, 5).join(', ')}${shards.length > 5 ? ', …' : ''}`;
    throw new EventRefused(
      `broker ${id} still has copies of ${shards.length} ${shards.length === 1 ? 'shard' : 'shards'} (${some})`,
    );
  }
  cluster.setBroker(id, undefined);
  cluster.tell({ kind: 'brokerRemoved', id });
  cluster.note({ event: 'broker_removed', broker: id });
}

function create(cluster: WhatIfCluster, resource: Resource): void {
  const key = resourceKey(resource);
  if (cluster.resources.has(key)) throw new EventRefused(`resource ${key} already exists`);
  putResources(cluster, new Map([[key, resource]]));
}

function putResources(cluster: WhatIfCluster, rows: ReadonlyMap<string, Resource | null>): void {
  const ids = new Set([...cluster.resources.values()].map(resourceId));
  for (const [key, row] of rows) {
    if (row === null) deleteResource(cluster, key);
    else {
      const next = cluster.resources.has(key) ? row : withFreeId(row, (id) => ids.has(id));
      ids.add(resourceId(next));
      putResource(cluster, key, next);
    }
  }
}

function rename(cluster: WhatIfCluster, from: string, name: string): void {
  const resource = withName(resourceAt(cluster, from), name);
  const key = resourceKey(resource);
  if (cluster.resources.has(key)) throw new EventRefused(`resource ${key} already exists`);
  cluster.setResource(key, resource);
  for (let number = 0; number < resource.shards; number++)
    cluster.rekey(`${from}/${number}`, `${key}/${number}`);
  cluster.tell({ kind: 'renamed', previous: resourceAt(cluster, from), to: name });
  cluster.setResource(from, undefined);
  cluster.stops = stopsRenamed(cluster.stops, { from, to: key });
  cluster.note({ event: 'resource_renamed', resource: key });
}

function deleteResource(cluster: WhatIfCluster, key: string): void {
  const resource = resourceAt(cluster, key);
  for (let number = 0; number < resource.shards; number++) cluster.forget(shardKey(resource, number));
  cluster.setResource(key, undefined);
  cluster.tell({ kind: 'resourceRemoved', resource: key });
  cluster.note({ event: 'resource_deleted', resource: key });
}

function setResource(
  cluster: WhatIfCluster,
  { resource: key, patch }: Extract<WhatIfAction, { type: 'setResource' }>,
): void {
  const resource = resourceAt(cluster, key);
  if (patch.shards !== undefined && patch.shards < resource.shards) {
    throw new EventRefused(`resource ${key} has ${resource.shards} shards, and the number can only grow`);
  }
  const labels = patchLabels(resource.labels, patch.labels ?? {});
  putResource(cluster, key, patched(resource, { ...patch, labels }));
}

function setInSync(cluster: WhatIfCluster, row: Assignment, named: readonly string[]): void {
  const stray = named.find((id) => !row.replicas.includes(id));
  if (stray !== undefined) throw new EventRefused(`${row.shard}: ${stray} has no copy`);
  cluster.report(row, named);
}

function measure(cluster: WhatIfCluster, changes: readonly MeasureChange[]): void {
  let hasNewLoad = false;
  let hasNewSize = false;
  for (const change of changes) {
    for (const { load: oldLoad = null, sizeBytes: oldSize = null, ...row } of matchRows(
      cluster,
      change.shard,
    )) {
      const { load = oldLoad, sizeBytes = oldSize } = change;
      hasNewLoad ||= load !== oldLoad;
      hasNewSize ||= sizeBytes !== oldSize;
      cluster.put(
        withMeasures(row, { ...(load !== null && { load }), ...(sizeBytes !== null && { sizeBytes }) }),
      );
    }
  }
  if (hasNewLoad) cluster.note(loadEvent(cluster.facts.policy));
  if (hasNewSize) cluster.note(sizeEvent(cluster.facts.policy));
}

function brokerOf(cluster: WhatIfCluster, id: string): Broker {
  const broker = cluster.brokers.get(id);
  if (broker === undefined) throw new EventRefused(`no broker named ${id}`);
  return broker;
}

function resourceAt(cluster: WhatIfCluster, key: string): Resource {
  const resource = cluster.resources.get(key);
  if (resource === undefined) throw new EventRefused(`no ${key.replace(':', ' named ')}`);
  return resource;
}

/** The assignments that a pattern names: one shard, or `<resource>/*`. */
function matchRows(cluster: WhatIfCluster, pattern: string): Assignment[] {
  const every = pattern.endsWith('/*') ? pattern.slice(0, -2) : null;
  if (every === null) {
    const row = cluster.assignments.get(pattern);
    if (row === undefined) throw new EventRefused(`shard ${pattern} does not exist or is not placed`);
    return [row];
  }
  resourceAt(cluster, every);
  return [...cluster.assignments.values()]
    .filter((row) => splitShard(row.shard).resource === every)
    .sort((a, b) => compareShards(a.shard, b.shard));
}
