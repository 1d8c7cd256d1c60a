import * as z from 'zod';
import { worksOn } from '../../../../placement/model/broker/workers.ts';
import {
  brokerRow,
  compareStrings,
  EvictionCost,
  isServing,
  releaseOf,
  replacedAtMs,
  splitShard,
} from '../../../../placement/model/index.ts';
import { EvenkeelError, notFound, noneNamed } from '../../../errors.ts';
import type { BrokenLink, BrokerContacts } from '../../../node/index.ts';
import { type BrokerRow, inShardOrder } from '../../../state/index.ts';
import { countLoads, emptyLoad, listDeploys, STOP_HARMS, stopObstacles } from '../../../views/index.ts';
import { listDismissible } from '../../../health/index.ts';
import {
  brokerRowSchema,
  counterSchema,
  idSchema,
  nowSchema,
  onlyServicesSchema,
} from '../schemas/common.ts';
import { defineRead, defineWrite, type RpcContext } from '../method.ts';
import { leaderHint } from '../leader-hint.ts';
import { inSlices, inTurns } from '../../../platform/slices.ts';
import { deploysSchema } from '../schemas/conditions.ts';
import { servicesField } from '../../../views/services.ts';

const brokenLinkSchema = z.object({
  from: z.string().describe('the broker that has tried to connect'),
  to: z.string().describe('the broker that it cannot reach'),
  address: z.string().describe('the registered address of `to`'),
  reason: z.string().describe('how the last attempt has failed'),
  forMs: z.number().describe('for how long every attempt has failed'),
});

const brokerItem = brokerRowSchema
  .extend({
    leaders: counterSchema.describe('how many shards it leads'),
    copies: counterSchema.describe('how many copies it has, including those that a move is making'),
    outOfSync: counterSchema.describe('how many of its copies are not in sync'),
    keptRecords: counterSchema.optional().describe('how many records it keeps aside, if it has kept copies'),
    keptShards: z.array(z.string()).optional().describe('the ids of some of those copies'),
    waitsFor: deploysSchema.describe('the deploys that keep shards from this worker, if there are any'),
    ledAlone: z
      .object({
        count: counterSchema.describe('how many there are'),
        shards: z.array(z.string()).describe('up to five of them'),
      })
      .describe('the shards that it leads without another copy in sync: nobody serves them if it stops'),
    addresses: z.record(z.string(), z.string()).describe('where clients and other brokers reach it, by name'),
    labels: z.record(z.string(), z.string()).describe('the labels in force'),
    connected: z
      .boolean()
      .nullable()
      .describe('whether its process has a session; `null` without a Raft leader'),
    heardAgoMs: counterSchema
      .nullable()
      .describe(
        'the age of its last heartbeat, or of the Raft leadership if that is less; `null` if it is gone or never registered',
      ),
    requests: z
      .object({
        count: counterSchema.describe('how many are counted'),
        failed: counterSchema.describe('how many of them have failed'),
        typicalMs: counterSchema
          .optional()
          .describe('how long those of the last half minute have typically taken until their answers began'),
      })
      .optional()
      .describe('the last hundred or so requests of a worker that has had any within a minute'),
    outlier: z
      .object({
        time: z
          .object({
            typicalMs: counterSchema.describe('its time'),
            usualMs: counterSchema.describe('that of its peers'),
          })
          .exactOptional()
          .describe('present if it is far slower'),
        failures: z
          .object({
            requests: counterSchema.describe('how many requests are counted'),
            failed: counterSchema.describe('how many of them have failed'),
            usualShare: z.number().describe('the failed share of its peers, from 0 to 1'),
          })
          .exactOptional()
          .describe('present if it fails far more'),
      })
      .optional()
      .describe('present if a worker does far worse than those that serve the same resources'),
    followerWait: z
      .object({
        waitMs: counterSchema.describe('the typical wait'),
        usualMs: counterSchema
          .exactOptional()
          .describe('the wait for other followers; present only if this one is far slower'),
      })
      .optional()
      .describe(
        'how long the appends of the last half minute have waited for its copies, if there were some',
      ),
    freeBytes: counterSchema
      .optional()
      .describe('the disk space that new copies may take, if it reports that'),
    diskSpace: z
      .enum(['low', 'full'])
      .optional()
      .describe('present if it is short of space; with `full` it refuses appends'),
    checking: z
      .literal(true)
      .optional()
      .describe('present while it checks the records that it found at its start'),
    checkError: z.string().optional().describe("why a worker's `check` fails, if it does"),
    brokenLinks: z
      .array(brokenLinkSchema)
      .optional()
      .describe('the failing links from and to it, if there are any'),
    certificateExpiresAtMs: counterSchema
      .optional()
      .describe('the end of the certificate on its own port, ms since 1970'),
    restoreAtMs: counterSchema
      .nullable()
      .describe(
        'the cluster time from which its copies are replaced; `null` unless it is gone, has copies and placement runs',
      ),
  })
  .meta({ id: 'BrokerItem' });
export type BrokerItem = z.output<typeof brokerItem>;
export const byId = { id: idSchema.describe('the id of the broker') };

/** Returns a function that adds load and contact to the rows of the present revision. */
async function viewer(
  { node: { state }, clock }: RpcContext,
  contacts: BrokerContacts | null,
): Promise<(row: BrokerRow) => BrokerItem> {
  const { policy } = state;
  const loads = await countLoads(state, clock);
  const heard = new Map(contacts?.brokers.map((contact) => [contact.id, contact]));
  const links = new Map<string, BrokenLink[]>();
  for (const link of contacts?.brokenLinks ?? [])
    for (const id of [link.from, link.to]) links.getOrInsert(id, []).push(link);
  const deploys = listDeploys(state.brokers.values(), contacts?.nowMs ?? state.timeMs);
  return (row) => {
    const waitsFor = deploys.filter(
      ({ resource, release }) =>
        isServing(row) && worksOn(row.labels, resource) && releaseOf(row) !== release,
    );
    const load = loads.get(row.id) ?? emptyLoad();
    const contact = heard.get(row.id);
    const { freeBytes, diskSpace, checking, checkError, certificate } = contact?.vitals ?? {};
    return {
      ...brokerRow(row),
      ...load,
      ...(row.kept && { keptRecords: row.kept.records, keptShards: [...row.kept.shards] }),
      ...(waitsFor.length > 0 && { waitsFor }),
      addresses: row.addresses,
      labels: row.labels,
      connected: contacts === null ? null : contact?.connected === true && contact.isAbsent !== true,
      heardAgoMs: contact?.heardAgoMs ?? null,
      ...(contact?.requests && { requests: contact.requests }),
      ...(contact?.outlier && { outlier: contact.outlier }),
      ...(contact?.followerWait && { followerWait: contact.followerWait }),
      ...(freeBytes !== undefined && { freeBytes }),
      ...(diskSpace && { diskSpace }),
      ...(checking && { checking }),
      ...(checkError !== undefined && { checkError }),
      ...(links.has(row.id) && { brokenLinks: links.get(row.id) }),
      ...(certificate && { certificateExpiresAtMs: certificate.expiresAtMs }),
      restoreAtMs: load.copies === 0 || policy.paused || isServing(row) ? null : replacedAtMs(row, policy),
    };
  };
}

const list = defineRead({
  role: 'view',
  name: 'broker.list',
  summary: 'Returns every broker, with its numbers of leaderships and copies',
  params: {},
  answer: {
    items: z.array(brokerItem).describe('sorted by id'),
    nowMs: nowSchema,
    onlyServices: onlyServicesSchema,
  },
  http: { verb: 'GET', path: '/brokers' },
  async handler(context) {
    const contacts = await leaderHint(context, 'broker.contacts');
    const { state } = context.node;
    await context.admitLarge();
    const { revision } = state;
    const { scope } = context;
    const rows = [...state.brokers.values()]
      .filter((row) => scope.hasBroker(row))
      .sort((a, b) => compareStrings(a.id, b.id));
    const own = scope.isLimited ? [...state.resources.keys()].filter((key) => scope.hasResource(key)) : [];
    const items = rows.map(await viewer(context, contacts));
    return { revision, items, nowMs: contacts?.nowMs ?? null, ...servicesField(state, own) };
  },
});

const show = defineRead({
  role: 'view',
  name: 'broker.show',
  summary: 'Returns one broker, with its numbers of leaderships and copies',
  params: byId,
  answer: { broker: brokerItem.describe('the broker'), nowMs: nowSchema },
  http: { verb: 'GET', path: '/brokers/{id}' },
  async handler(context, { id }) {
    const contacts = await leaderHint(context, 'broker.contacts');
    const { state } = context.node;
    const { revision } = state;
    const row = state.brokers.get(id);
    if (row === undefined) throw notFound('broker', id);
    const view = await viewer(context, contacts);
    return { revision, broker: view(row), nowMs: contacts?.nowMs ?? null };
  },
});

async function setDrain(context: RpcContext, broker: string, drain: boolean): Promise<{ revision: number }> {
  const { revision } = await context.propose({ type: 'setDrain', broker, drain });
  return { revision };
}

const drain = defineWrite({
  role: 'operate',
  name: 'broker.drain',
  summary: 'Moves everything off a broker and gives it nothing new, even after it restarts',
  params: byId,
  answer: {},
  http: { verb: 'POST', path: '/brokers/{id}/drain' },
  handler: (context, { id }) => setDrain(context, id, true),
});

const undrain = defineWrite({
  role: 'operate',
  name: 'broker.undrain',
  summary: 'Ends a drain, so that the broker gets shards again',
  params: byId,
  answer: {},
  http: { verb: 'POST', path: '/brokers/{id}/undrain' },
  handler: (context, { id }) => setDrain(context, id, false),
});

const remove = defineWrite({
  role: 'admin',
  name: 'broker.remove',
  summary: 'Removes a broker that has no copies and is not connected, or refuses and says why',
  params: {
    ...byId,
    goneIncarnation: counterSchema
      .optional()
      .describe('remove it only if this incarnation is down or has left'),
    force: z
      .boolean()
      .default(false)
      .describe('remove it even if it is connected; its process then registers as a new broker'),
  },
  answer: {},
  http: { verb: 'DELETE', path: '/brokers/{id}' },
  async handler(context, { id, goneIncarnation, force }) {
    if (!force && goneIncarnation === undefined) await refuseIfConnected(context, id);
    const incarnation = goneIncarnation ?? null;
    const { revision } = await context.propose({ type: 'removeBroker', broker: id, incarnation });
    return { revision };
  },
});

/**
 * Refuses to remove a broker that is still connected. This cannot be checked in apply, because only the Raft
 * leader's memory shows connections. The command itself refuses an unknown broker, and one with copies.
 */
async function refuseIfConnected(context: RpcContext, id: string): Promise<void> {
  const { node } = context;
  await context.catchUp();
  const row = node.state.brokers.get(id);
  if (row === undefined || row.imported || node.state.copies.has(id)) return;
  if (row.evicted !== undefined) {
    throw new EvenkeelError(
      'refused',
      `broker ${id} is evicted, and could register again once it is removed: stop it, then give "force"`,
      { params: ['force'] },
    );
  }
  const { brokers } = await context.askLeader('broker.contacts', {});
  if (!brokers.some((contact) => contact.id === id && contact.connected)) return;
  throw new EvenkeelError(
    'broker_connected',
    `broker ${id} is connected and would register again: stop it first, or give "force"`,
    { params: ['force'] },
  );
}

const obstacle = z.object({
  reason: z
    .enum(STOP_HARMS)
    .describe(
      '`last_copy`: no other copy in sync would be left; `min_in_sync`: the shards would refuse appends',
    ),
  permanent: z.boolean().describe('whether the replication factor is too low, so that waiting does not help'),
  count: counterSchema.describe('how many shards'),
  shards: z.array(z.string()).describe('up to five of them'),
  detail: z.string().describe('the same for people, with the brokers that are missing'),
});

const canStop = defineRead({
  role: 'view',
  name: 'broker.canStop',
  summary: 'Tells whether every shard keeps a copy in sync, and its minInSync, if the broker stops now',
  params: byId,
  answer: {
    canStop: z.boolean().describe('whether there is no obstacle'),
    obstacles: z.array(obstacle).describe('the shards that need the broker, by reason'),
    leaders: counterSchema.describe('how many shards it leads; an orderly stop hands them over'),
  },
  http: { verb: 'GET', path: '/brokers/{id}/can-stop' },
  async handler(context, { id }) {
    const { node, clock } = context;
    // A broker that has just died still counts as in sync until it is declared down, so the Raft leader is
    // asked which brokers it hears.
    const [{ brokers }, { unheard, waitingToStop }] = await Promise.all([
      context.askLeader('broker.contacts', {}),
      context.askLeader('cluster.concerns', {}),
    ]);
    const { state } = node;
    const { revision } = state;
    if (!state.brokers.has(id)) throw new EvenkeelError('not_found', noneNamed('broker', id));
    const silent = new Set(state.brokers.keys());
    for (const contact of brokers)
      if (contact.connected && contact.isAbsent !== true) silent.delete(contact.id);
    for (const { broker } of unheard) silent.add(broker);
    const checking = new Set(brokers.flatMap((each) => (each.vitals?.checking ? each.id : [])));
    const awaited = new Set<string>();
    const [obstacles, loads] = await Promise.all([
      stopObstacles(state, clock, id, silent, {
        brokers: checking,
        waitingToStop,
        onAwaited: (other) => awaited.add(other),
      }),
      countLoads(state, clock),
    ]);
    if (awaited.size > 0) await leaderHint(context, 'broker.awaitChecks', { brokers: [...awaited] });
    return { revision, canStop: obstacles.length === 0, obstacles, leaders: loads.get(id)?.leaders ?? 0 };
  },
});

const evict = defineWrite({
  role: 'admin',
  name: 'broker.evict',
  summary: 'Refuses a broker its lease, and treats it as lost once the last one has run out',
  params: {
    ...byId,
    force: z
      .boolean()
      .default(false)
      .describe('evict it even if it has the last copy in sync of a shard, or one that `minInSync` needs'),
    dryRun: z.boolean().default(false).describe('return the `loss`, or the refusal, and write nothing'),
  },
  answer: {
    loss: z
      .string()
      .nullable()
      .describe('the shards that depend on the broker, for people; `null` if none does'),
  },
  http: { verb: 'POST', path: '/brokers/{id}/evict' },
  async handler(context, { id: broker, force, dryRun }) {
    const { node, clock, request, by } = context;
    if (!dryRun) return context.askLeader('broker.evict', { broker, force, request, by });
    const { unheard } = await context.askLeader('cluster.concerns', {});
    await context.catchUp();
    const { state } = node;
    const known = state.brokers.get(broker);
    if (known === undefined) throw notFound('broker', broker);
    const cost = new EvictionCost(broker, state.brokers, new Set(unheard.map((one) => one.broker)));
    await inSlices(await inTurns(inShardOrder(state.assignments.list()), clock), clock, (row) => {
      const resource = state.resources.get(splitShard(row.shard).resource);
      if (resource !== undefined && row.served !== 'never') cost.add(row, resource);
    });
    if (cost.refusal !== null && !force && known.evicted !== 'operator')
      throw new EvenkeelError('refused', cost.refusal, { params: ['force'] });
    return { revision: state.revision, loss: cost.text };
  },
});

const readmit = defineWrite({
  role: 'admin',
  name: 'broker.readmit',
  summary: 'Ends an eviction, so that the broker may register again',
  params: byId,
  answer: {},
  http: { verb: 'POST', path: '/brokers/{id}/readmit' },
  async handler(context, { id: broker }) {
    const { revision } = await context.propose({ type: 'readmitBroker', broker });
    return { revision };
  },
});

const dismiss = defineWrite({
  role: 'admin',
  name: 'broker.dismiss',
  summary:
    "Gives up the records that health names on a broker's refused or earlier data directories, or on a broker that is gone. It deletes nothing",
  params: {
    ...byId,
    dryRun: z.boolean().default(false).describe('return the `findings`, and write nothing'),
  },
  answer: { findings: z.array(z.string()).describe('what health no longer says, for people') },
  http: { verb: 'POST', path: '/brokers/{id}/dismiss' },
  async handler(context, { id: broker, dryRun }) {
    const { node } = context;
    await context.catchUp();
    const findings = listDismissible(node.state, broker);
    if (dryRun) return { revision: node.state.revision, findings };
    const { revision } = await context.propose({ type: 'dismissRecords', broker });
    return { revision, findings };
  },
});

export const BROKER_METHODS = [list, show, canStop, drain, undrain, remove, evict, readmit, dismiss];
