// The reads that the benchmark makes. `Lab.fill` replaces each `$name`.
import { RPC_METHODS, type AdminMethods } from '../../../src/wire/rpc/registry.ts';
import type { Params } from './lab.ts';

/** How the work that a caller asks for grows: not at all, or with the cluster. */
export type Job = 'fixed' | 'linear';
export type Call = readonly [method: keyof AdminMethods | 'rpc.discover' | 'openapi', params?: Params];

const resource = { kind: 'stream', name: '$resource' };
const shard = { shard: '$shard' };

/** Each read is made through RPC, HTTP and the SDK, and through the commands that follow it. */
export const READS: readonly (readonly [Job, Call, ...commands: string[]])[] = [
  ['fixed', ['cluster.status'], 'cluster status'],
  ['linear', ['cluster.health'], 'cluster health'],
  ['fixed', ['cluster.version'], 'cluster version'],
  ['fixed', ['cluster.epochs'], 'cluster epochs'],
  ['fixed', ['raft.status'], 'raft status'],
  ['fixed', ['member.list'], 'member list'],
  ['linear', ['broker.list'], 'broker list'],
  ['linear', ['broker.show', { id: '$broker' }], 'broker show $broker'],
  ['linear', ['broker.canStop', { id: '$broker' }], 'broker can-stop $broker'],
  ['linear', ['resource.list'], 'resource list'],
  ['linear', ['resource.show', resource], 'resource show $resource'],
  ['linear', ['shard.list'], 'shard list', 'shard list -o json', 'shard list -o yaml'],
  ['linear', ['shard.list', { unhealthy: true }], 'shard list --unhealthy'],
  ['linear', ['shard.list', { top: 'load' }]],
  ['fixed', ['shard.show', shard], 'shard show $shard'],
  ['fixed', ['shard.explain', shard], 'shard explain $shard'],
  ['fixed', ['resolve', { ...resource, key: 'k' }], 'resolve $resource k'],
  ['linear', ['move.list'], 'move list'],
  ['linear', ['placement.levels'], 'placement levels'],
  ['linear', ['placement.levels', { by: 'load' }], 'placement levels --by load'],
  ['linear', ['placement.shares']],
  ['linear', ['placement.replication'], 'placement replication'],
  ['linear', ['placement.plan'], 'placement plan'],
  ['fixed', ['placement.status'], 'placement status'],
  ['fixed', ['placement.policy.get'], 'placement policy'],
  ['fixed', ['history.list'], 'history'],
  ['linear', ['export'], 'export', 'export -o yaml'],
  ['fixed', ['import.list']],
  ['fixed', ['security.token.list'], 'security token list'],
  ['fixed', ['security.whoami']],
  ['fixed', ['audit.tail'], 'audit tail'],
  ['fixed', ['rpc.discover']],
  ['fixed', ['openapi']],
];

/** These make sense only in a sequence, which the cases `backup create` and `watch` go through. */
const IN_SEQUENCES = ['backup.begin', 'backup.read', 'backup.confirm', 'watch', 'unwatch'];

export function readsWithoutCase(): string[] {
  const covered = new Set([...IN_SEQUENCES, ...READS.map(([, [method]]) => method)]);
  return RPC_METHODS.filter(({ kind, name }) => kind === 'read' && !covered.has(name)).map(
    ({ name }) => name,
  );
}

const brokers: Call = ['broker.list'];
const status: Call = ['placement.status'];
const shares = (limit: number, by = 'leaders'): Call => ['placement.shares', { by, limit }];

/** What each page of the console reads when it opens. The calls are in `console/src/pages/`. */
export const PAGES: Readonly<Record<string, readonly Call[]>> = {
  overview: [
    ['cluster.status'],
    ['cluster.health'],
    brokers,
    shares(6),
    status,
    ['history.list', { limit: 10 }],
  ],
  resources: [['resource.list'], ['placement.replication', { omitLeaders: true }], brokers],
  resource: [
    ['resource.show', resource],
    ['placement.replication', { resource: '$resource', omitLeaders: true }],
    ['placement.shares', { resource: '$resource' }],
    ['placement.shares', { resource: '$resource', by: 'copies' }],
    ['shard.list', { resource: '$resource', affected: true }],
  ],
  brokers: [brokers, shares(0), shares(0, 'copies'), ['placement.levels', { by: 'load', omitLeaders: true }]],
  broker: [
    ['broker.show', { id: '$broker' }],
    ['broker.canStop', { id: '$broker' }],
    ['placement.levels', { by: 'load', broker: '$broker' }],
  ],
  shards: [
    ['shard.list', { withProblems: true, limit: 100 }],
    ['shard.list', { withProblems: true, limit: 100, unhealthy: true }],
  ],
  shard: [
    ['shard.explain', shard],
    ['resource.show', resource],
  ],
  balance: [shares(160), shares(160, 'copies'), brokers],
  plan: [
    ['placement.plan', { omitZeros: true, omitRivals: true }],
    status,
    shares(8),
    shares(0, 'copies'),
    ['move.list'],
    ['shard.list', { moving: true }],
  ],
  'what-if': [brokers, ['placement.policy.get'], ['export', { consistency: 'local', version: 2 }]],
  history: [
    ['history.list', { limit: 500 }],
    ['history.list', { event: 'leader_elected', limit: 500 }],
  ],
};
