import { expect, test } from 'vitest';
import { verifies } from '../../../src/access/token.ts';
import { historyChecks } from '../../../src/health/history.ts';
import { NODES, readFixture, releasesFrom, type RestoredFixture } from '../../support/fixtures.ts';
import { agreed, expectRecords, expectRows, startBrokers, worldOf } from './fixture-world.ts';

test.each(releasesFrom('0.4.0'))(
  '%s opens with its parked shards, trials, limited tokens and refused directories',
  async (release) => {
    const fixture = readFixture<RestoredFixture>(release, 'stranded');
    const catalog = Buffer.from(fixture.files[`${fixture.assignments[0]!.leader}/catalog.json`]!, 'base64');
    expect(JSON.parse(catalog.toString())).toMatchObject({
      resources: [expect.objectContaining({ exclusive: false })],
      acknowledged: expect.anything(),
    });

    const world = await worldOf(release, 'stranded');
    const lives = NODES.map((id) => world.begin(id));
    const state = await agreed(world, lives);
    expectRows(state, fixture);
    expect(state.origin).toEqual(fixture.origin);
    expect(state.longLeasesUntilMs).toBe(1);
    expect([state.assignments.get('stream:jobs/0')?.parked, state.brokers.get('w2')]).toMatchObject([
      { reason: 'a bad record' },
      { untried: true },
    ]);
    const token = [...state.tokens.values()].find(({ verifier }) => verifies(verifier, fixture.token));
    expect(token?.role).toBe('operate@jobs+cache:team-*');
    await startBrokers(world);
    await world.advance(30_000);
    await expectRecords(world, state, fixture);
    const checks = await world.outcome(historyChecks(lives[0]!.running.node, 1_000));
    expect(checks.map(({ detail }) => detail).sort()).toEqual([
      expect.stringMatching(/b\d kept 1 copy with 7 records/),
      expect.stringContaining('b9 last belonged to another cluster'),
    ]);
  },
);
