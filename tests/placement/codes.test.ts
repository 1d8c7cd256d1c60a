import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Planner, simulate, type ClusterFile, type PassResult } from '../../placement/index.ts';
import { parseClusterFile, parseEvents } from '../../src/cluster-file/index.ts';
import { layoutHeader } from '../support/rows.ts';
import { scaled } from '../support/scale.ts';
import { assignment, broker, clusterOf, resource } from './support/rows.ts';
import { randomCluster } from './support/random-cluster.ts';
import { SEED } from './support/seed.ts';

/** The codes in the tables of the README, by heading. Scripts may rely on this closed set. */
function documented(): Map<string, Set<string>> {
  const text = readFileSync(new URL('../../docs/concepts/placement.md', import.meta.url), 'utf8');
  const section = text.split('\n## Codes\n')[1]?.split('\n## ')[0] ?? '';
  const codes = new Map<string, Set<string>>();
  for (const line of section.split('\n')) {
    const [, heading, list] = /^\| `?(\w+)`? \| (.*) \|$/.exec(line) ?? [];
    if (heading === undefined || list === undefined || heading === 'of') continue;
    codes.set(heading, new Set([...list.matchAll(/`(\w+)`/g)].map((match) => match[1] ?? '')));
  }
  return codes;
}

/** Codes that none of the cases produces. Other tests cover them. */
const UNMET: readonly string[] = [
  'reason operator',
  'rule draining_last_choice',
  'rule last_choice',
  'rule without_layout',
  'rule leads_nothing',
  'rule home',
  'rule frees_capacity',
  'rule destination_renewed',
  'rule destination_behind',
  'rule copy_returned',
  'rule stall',
  'rule timeout',
  'rule fence_timeout',
  'rule leader_unconfirmed',
  'rule operator',
  'waiting settling',
  'waiting leased',
  'waiting leader_unconfirmed',
  'waiting leader_unheard',
  'waiting copies_unheard',
  'waiting brokers_unheard',
  'waiting destination_failed',
  'waiting out_of_sync',
  'waiting awaits_approval',
  'waiting no_room',
  'unplaceable no_live_broker',
  'unspread pending',
];

interface Case {
  readonly cluster: unknown;
  readonly events?: unknown;
}

const cases = ['cases/cases.json', 'cases/own.json', 'cases/pools.json'].flatMap(
  (file) => JSON.parse(readFileSync(new URL(file, import.meta.url), 'utf8')) as Case[],
);

/** Two full brokers swap their copies, which takes a detour. That is too rare in random clusters. */
const RING = clusterOf({
  brokers: [broker('a'), broker('b', { maxShards: 1 }), broker('c', { maxShards: 1 }), broker('e')],
  resources: [resource('s', 2, { replicationFactor: 2 })],
  assignments: [
    assignment('stream:s/0', ['a', 'b'], { aim: { leader: 'a', replicas: ['a', 'c'], reason: 'level' } }),
    assignment('stream:s/1', ['a', 'c'], { aim: { leader: 'a', replicas: ['a', 'b'], reason: 'level' } }),
  ],
  layout: layoutHeader(),
});

const KNOWN = new Set([...documented()].flatMap(([of, codes]) => [...codes].map((code) => `${of} ${code}`)));

/** The codes of all passes of a simulation, each after its heading. Each must come with a detail. */
function codesOf(file: ClusterFile, events: ReturnType<typeof parseEvents> = []): string[] {
  const seen = new Set<string>();
  const note = (heading: string, code: string, detail: string): void => {
    if (detail === '') throw new Error(`${heading} ${code} has no detail`);
    seen.add(`${heading} ${code}`);
  };
  const noting = (made: PassResult): PassResult => {
    for (const step of made.steps) {
      note('reason', step.reason, step.why.detail);
      note('rule', step.why.rule, step.why.detail);
    }
    for (const row of [...made.waiting, ...made.findings.waiting]) note('waiting', row.reason, row.detail);
    for (const row of made.findings.unplaceable) note('unplaceable', row.reason, row.detail);
    for (const row of made.findings.unspread) note('unspread', row.reason, row.detail);
    return made;
  };
  simulate(file, { events, maxPasses: 4_000 }, (cluster) => {
    const planner = new Planner(cluster);
    return { pass: (nowMs, reports) => noting(planner.pass(nowMs, reports)) };
  });
  return [...seen];
}

describe('the codes in the README', () => {
  it('are those of the cases, and those that other tests cover', () => {
    const seen = cases.flatMap(({ cluster, events = [] }) =>
      codesOf(parseClusterFile(JSON.stringify(cluster)), parseEvents(JSON.stringify(events), 'events')),
    );
    const all = new Set([...seen, ...codesOf(RING), ...UNMET]);
    expect([...all].sort()).toEqual([...KNOWN].sort());
  });

  it(`include those of random clusters (${scaled(300)} clusters, seed ${SEED})`, () => {
    const shape = {
      brokers: 9,
      resources: 4,
      shards: 9,
      weights: true,
      zones: true,
      caps: true,
      troubles: true,
      outOfSync: true,
      ephemeral: true,
      skewed: true,
      fresh: true,
    };
    fc.assert(
      fc.property(randomCluster(shape), (file) => {
        expect(codesOf(file).filter((code) => !KNOWN.has(code))).toEqual([]);
      }),
      { numRuns: scaled(300), seed: SEED },
    );
  });
});
