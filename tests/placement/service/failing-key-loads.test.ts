import { describe, expect, it } from 'vitest';
import type { Broker, WorkerKeyLoads } from '../../../placement/model/index.ts';
import {
  faultAfterMs,
  hasOnlyFailed,
  isSuspect,
  keyLoadErrorOf,
  othersDoBetter,
  releasesThatCannotLoad,
} from '../../../placement/service/failing-key-loads.ts';
import { TIMES } from '../../../placement/service/times.ts';
import { broker } from '../../support/rows.ts';

const failed = (keys: number, more = {}) => ({
  failed: { atMs: 200, firstAtMs: 100, shard: 0, error: 'refused', keys, mostKeys: keys, ...more },
});
const LOADED = { loadedAtMs: [50] };
const CHECK_FAILS = { check: { error: 'timeout' } };

/** What a worker may have reported. Failures begin at 100 ms. */
const REPORTS = {
  idle: {},
  'two keys failed': failed(2),
  'three keys failed': failed(3),
  'three keys failed, whose shards have left': failed(0, { mostKeys: 3 }),
  'one key failed, on a worker that sends no highest count': failed(1, { mostKeys: undefined }),
  'check fails': CHECK_FAILS,
  loaded: LOADED,
  'loaded, then many keys failed': { ...LOADED, ...failed(50) },
  'loaded since, then a key failed': { loadedAtMs: [150], ...failed(1) },
  'loaded, keys fail, check passes': { ...LOADED, ...failed(50), check: {} },
  'loaded, check fails': { ...LOADED, ...CHECK_FAILS },
  'loaded, check fails behind loads that return': { ...LOADED, check: { error: 'timeout', hasValues: true } },
};
type Report = keyof typeof REPORTS;
type Worker = [release: string, report: Report, row?: Partial<Broker>];

function fleet(workers: Worker[]) {
  const loads = workers.map(
    ([, report], n) =>
      ({ broker: `w${n}`, resource: 'service:s', loadedAtMs: [], ...REPORTS[report] }) as WorkerKeyLoads,
  );
  const rows = workers.map(([release, , row], n) =>
    broker(`w${n}`, { labels: { 'evenkeel/release': release }, ...row }),
  );
  return { loads, brokers: new Map(rows.map((row) => [row.id, row])) };
}

const loadsOf = (report: Report) => fleet([['v1', report]]).loads[0]!;
const BACKED_OFF = { downsAtMs: [300] };

describe('a single worker', () => {
  it.each<[Report, boolean, boolean]>([
    ['idle', false, false],
    ['two keys failed', false, false],
    ['three keys failed', true, true],
    ['three keys failed, whose shards have left', false, true],
    ['one key failed, on a worker that sends no highest count', false, true],
    ['check fails', true, true],
    ['loaded', false, false],
    ['loaded, then many keys failed', false, false],
    ['loaded, keys fail, check passes', false, false],
    ['loaded, check fails', true, false],
    ['loaded, check fails behind loads that return', false, false],
  ])('%s: is a suspect: %s; has only failed, once it backs off: %s', (report, suspect, onlyFailed) => {
    const loads = loadsOf(report);
    expect({
      suspect: isSuspect(loads),
      onlyFailed: hasOnlyFailed(loads, broker('w0', BACKED_OFF)),
      withoutBackOff: hasOnlyFailed(loads, broker('w0')),
    }).toEqual({ suspect, onlyFailed, withoutBackOff: false });
  });

  it.each<[Report, number, string | undefined]>([
    ['idle', 1, undefined],
    ['three keys failed', 1, 'refused'],
    ['loaded, check fails', 2, 'check fails: timeout'],
    ['loaded, keys fail, check passes', 2, 'refused'],
  ])('%s: is at fault after %i times the time of a verdict, with the error %s', (report, times, error) => {
    const loads = loadsOf(report);
    expect({ ms: faultAfterMs(loads), error: keyLoadErrorOf(loads) }).toEqual({
      ms: times * TIMES.verdictMs,
      error,
    });
  });
});

it.each<[string, boolean, ...Worker[]]>([
  ['nobody has loaded a key', false, ['v1', 'idle'], ['v2', 'idle']],
  ['another worker loads', true, ['v2', 'loaded']],
  ['the store is down for all', false, ['v2', 'loaded, check fails'], ['v1', 'loaded, check fails']],
  ['only another release has loaded a key, though it fails now', true, ['v1', 'loaded, check fails']],
  ['half of the proven workers work', true, ['v2', 'loaded'], ['v2', 'loaded, check fails']],
  [
    'a third of them work',
    false,
    ['v2', 'loaded'],
    ['v2', 'loaded, check fails'],
    ['v2', 'loaded, check fails'],
  ],
  ['keys of the other fail, but its check passes', true, ['v2', 'loaded, keys fail, check passes']],
  [
    'the other has loaded nothing since the suspect began to fail',
    false,
    ['v2', 'loaded, then many keys failed'],
  ],
  ['the other has loaded a key since', true, ['v2', 'loaded since, then a key failed']],
])('if %s, others do better than a failing worker of v2: %s', (_name, expected, ...others) => {
  const { loads, brokers } = fleet([['v2', 'three keys failed'], ...others]);
  expect(othersDoBetter(loads[0]!, loads, brokers)).toBe(expected);
});

const FAILED: Worker = ['v2', 'three keys failed', BACKED_OFF];

it.each<[string, string[], ...Worker[]]>([
  ['a worker has only failed, and the old release loads', ['v2'], FAILED, ['v1', 'loaded']],
  ['that worker has not been at fault', [], ['v2', 'three keys failed'], ['v1', 'loaded']],
  ['no other release has loaded a key', [], FAILED, ['v1', 'idle']],
  ['the worker of the other release is down', [], FAILED, ['v1', 'loaded', { lifecycle: 'down' }]],
  ['as many of its workers have loaded as have failed', [], FAILED, ['v2', 'loaded'], ['v1', 'loaded']],
  ['more of its workers have failed', ['v2'], FAILED, FAILED, ['v2', 'loaded'], ['v1', 'loaded']],
])('if %s, these releases cannot load: %j', (_name, expected, ...workers) => {
  const { loads, brokers } = fleet(workers);
  expect(releasesThatCannotLoad(loads, brokers).map(({ release }) => release)).toEqual(expected);
});

it('workers of another service are no comparison', () => {
  const { loads, brokers } = fleet([FAILED, ['v1', 'loaded']]);
  const all = [loads[0]!, { ...loads[1]!, resource: 'service:other' }];
  expect({
    othersDoBetter: othersDoBetter(all[0]!, all, brokers),
    releases: releasesThatCannotLoad(all, brokers),
  }).toEqual({ othersDoBetter: false, releases: [] });
});
