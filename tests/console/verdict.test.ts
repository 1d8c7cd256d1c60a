import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { GUIDE_SECTIONS } from '../../console/src/health/guide-sections.ts';
import { verdictOf } from '../../console/src/health/verdict.ts';
import { fact } from '../../src/health/facts.ts';
import { asCheck, type Finding } from '../../src/health/table.ts';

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

it('every section that a finding links to is in its guide', () => {
  for (const [guide, sections] of Object.entries(GUIDE_SECTIONS)) {
    const headings = readFileSync(`docs/guides/${guide}.md`, 'utf8').match(/(?<=^#+ ).*/gm);
    const anchors = headings.map((title) =>
      title
        .toLowerCase()
        .replaceAll(/[^\w -]/g, '')
        .replaceAll(' ', '-'),
    );
    expect(anchors).toEqual(expect.arrayContaining(Object.values(sections)));
  }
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
  expect(findings[0]).toMatchObject({ detail: 'why', view: { href: '#/shards?affected=yes' } });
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

it('without a quorum, the verdict names the resources that go on', () => {
  const checks = [failed('leader'), failed('leaders', { unknown: true })];
  const clicks = { name: 'clicks', exclusive: false };
  expect(verdictOf(checks, [{ name: 'ledger' }, clicks])).toMatchObject({
    level: 'outage',
    summary: expect.stringContaining('The others go on: clicks.'),
  });
  expect(verdictOf(checks, [clicks])).toMatchObject({
    level: 'unknown',
    summary: expect.stringContaining('all go on'),
  });
});

it('a deploy is planned work that leads to its service', () => {
  const facts = [fact('deploy', { resource: 'cache:jobs', release: 'v2' })];
  expect(verdictOf([asCheck({ name: 'deploy', ok: true, detail: 'why', facts })])).toMatchObject({
    level: 'planned',
    findings: [{ detail: 'why', view: { href: '#/resource/cache:jobs' } }],
  });
});

it('a finding about one broker leads to its page', () => {
  const viewOf = (...ids: string[]) =>
    verdictOf([failed('kept', { facts: ids.map((broker) => fact('records_kept', { broker })) })]).findings[0]
      ?.view?.href;
  expect([viewOf('b1'), viewOf('b1', 'b2')]).toEqual(['#/broker/b1', '#/brokers']);
});

it('a check that the console does not know is shown by its name and severity', () => {
  expect(verdictOf([{ ...failed('copies'), name: 'new_one' }])).toMatchObject({
    level: 'risk',
    summary: 'The check “new one” fails.',
  });
});
