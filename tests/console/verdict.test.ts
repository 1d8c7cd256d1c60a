import { expect, it } from 'vitest';
import { verdictOf } from '../../console/src/health/verdict.ts';
import { fact } from '../../src/health/facts.ts';
import { asCheck, type Finding } from '../../src/health/check.ts';

const failed = (name: Finding['name'], more: Partial<Finding> = {}) =>
  asCheck({ name, ok: false, detail: 'why', ...more });

it('checks that pass give no finding', () => {
  expect(verdictOf([asCheck({ name: 'leaders', ok: true, detail: 'fine' })])).toMatchObject({
    level: 'fine',
    findings: [],
  });
});

it('a check that passes with a finding is a note, which yields to any failure', () => {
  const note = asCheck({
    name: 'names',
    ok: true,
    detail: 'why',
    facts: [fact('id_doubtful', { broker: 'B1' })],
  });
  expect(verdictOf([note])).toMatchObject({ level: 'note', summary: 'A zone or an id may be a mistake.' });
  expect(verdictOf([note, failed('paused')]).level).toBe('planned');
});

it('an outage comes first, and alone makes the summary', () => {
  const { level, summary, findings } = verdictOf([
    failed('paused'),
    failed('copies', { shards: 9 }),
    failed('leaders', { shards: 1 }),
    failed('appends', { shards: 4 }),
  ]);
  expect([level, summary]).toEqual(['outage', '1 shard is not served. 4 shards refuse appends.']);
  expect(findings.map(({ name }) => name)).toEqual(['leaders', 'appends', 'copies', 'paused']);
  expect(findings[0]).toMatchObject({ summary: 'why', link: { href: '#/shards?affected=yes' } });
});

it.each([
  ['load', 'risk'],
  ['paused', 'planned'],
] as const)('a failed check of %s alone is %s', (name, level) => {
  expect(verdictOf([failed(name)]).level).toBe(level);
});

it('unknown checks are one finding, and never an outage or a served cluster', () => {
  const unknown = (['leaders', 'copies'] as const).map((name) => failed(name, { unknown: true }));
  const { level, findings } = verdictOf([failed('members'), ...unknown]);
  expect([level, findings.map(({ name }) => name)]).toEqual(['unknown', ['leaders', 'members']]);
});

it('a deploy is planned work that leads to its service', () => {
  const facts = [fact('deploy', { resource: 'cache:jobs', release: 'v2' })];
  expect(
    verdictOf([asCheck({ name: 'deploy', ok: true, level: 'planned', detail: 'why', facts })]),
  ).toMatchObject({
    level: 'planned',
    findings: [{ detail: 'why', link: { href: '#/resource/cache:jobs' } }],
  });
});

it('a finding about one broker leads to its page', () => {
  const viewOf = (...ids: string[]) =>
    verdictOf([failed('kept', { facts: ids.map((broker) => fact('records_kept', { broker })) })]).findings[0]
      ?.link?.href;
  expect([viewOf('b1'), viewOf('b1', 'b2')]).toEqual(['#/broker/b1', '#/brokers']);
});

it('a check that the console does not know is shown by the title and level that the node sends', () => {
  expect(verdictOf([{ ...failed('copies'), name: 'new_one', title: 'Something new' }])).toMatchObject({
    level: 'risk',
    summary: 'Something new.',
  });
});
