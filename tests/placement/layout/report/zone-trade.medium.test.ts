import { describe, expect, it } from 'vitest';
import type { PlacementSnapshot, Policy } from '../../../../placement/index.ts';
import { plan } from '../../../../placement/plan/index.ts';
import { measureLevels } from '../../../../placement/layout/index.ts';
import { riskSentences } from '../../../../placement/model/index.ts';
import { previewLayout } from '../../../../src/control/planner/preview.ts';
import { dryRunCommand, tradeSentences } from '../../../../src/views/zone-text.ts';
import { zoneChecks } from '../../../../src/health/rules.ts';
import { SEED_RACKS } from '../../support/uneven-zones.ts';
import { cluster, copiesById, place, racks } from '../support.ts';

const under = (from: PlacementSnapshot, keys: Partial<Policy>) => ({
  ...from,
  policy: { ...from.policy, ...keys },
});

function placed(letters: string, keys: Partial<Policy>): PlacementSnapshot {
  const empty = cluster(
    racks(letters),
    Array.from({ length: 120 }, (_, i) => ({ name: `s${i}`, shards: 1, factor: 3 })),
  );
  return place(under({ ...empty, resources: empty.resources.map((row) => ({ ...row, minInSync: 2 })) }, keys))
    .end;
}

describe.each(SEED_RACKS)('the price of the racks $letters', ({ letters, each, narrow }) => {
  const [spread, balanced] = [placed(letters, { zonePolicy: 'zone' }), placed(letters, {})];
  const most = Math.max(...Object.values(copiesById(spread)));
  const stopped = Math.max(
    ...measureLevels(balanced).zoneLosses!.map(({ withoutAppends }) => withoutAppends),
  );

  it.each(['zone', 'majority'] as const)('under %s is a broker above its share', (zonePolicy) => {
    const { zoneTrade, zoneLosses } = measureLevels(under(spread, { zonePolicy }));
    expect(zoneTrade).toMatchObject({
      zonePolicy,
      other: { zonePolicy: 'broker', mostCopies: each, onFewerZones: narrow },
    });
    expect(zoneTrade!.aboveShare[0]).toMatchObject({ copies: most, share: each });
    expect(zoneLosses!.filter(({ withoutAppends }) => withoutAppends > 0)).toEqual([]);
  });

  it('under broker is the appends of some shards, and health only notes it', () => {
    const levels = measureLevels(balanced);
    expect(levels.zoneTrade).toEqual({
      zonePolicy: 'broker',
      aboveShare: [],
      onFewerZones: narrow,
      withoutAppends: stopped,
      other: { zonePolicy: 'zone', mostCopies: most, onFewerZones: 0, withoutAppends: 0 },
    });
    expect(levels.zoneLosses!.reduce((sum, row) => sum + row.withoutAppends, 0)).toBe(narrow);
    expect(zoneChecks(null, levels)).toMatchObject([
      { ok: true, detail: expect.stringContaining('zone A would stop the appends') },
    ]);
  });

  it('after an upgrade includes what balanceTotals would gain and cost', () => {
    const { zoneTrade } = measureLevels(under(spread, { zonePolicy: 'broker', balanceTotals: false }));
    expect(zoneTrade!.other).toEqual({
      balanceTotals: true,
      mostCopies: each,
      onFewerZones: narrow,
      withoutAppends: stopped,
    });
    expect(tradeSentences(zoneTrade!)[1]).toMatch(
      new RegExp(`^balanceTotals=true .* ${each} copies .* ${narrow} shards`),
    );
  });
});

it.each(['ABC', 'ABCABC', 'AAA', '-----', 'ABCDABC'])('the racks %s have no price', (letters) => {
  for (const zonePolicy of ['broker', 'zone'] as const)
    expect(measureLevels(placed(letters, { zonePolicy })).zoneTrade).toBeUndefined();
});

it('names no other policy where none would help', () => {
  expect(measureLevels(placed('AAAAB', {})).zoneTrade).toMatchObject({
    aboveShare: [{ copies: 120, share: 72 }],
    other: null,
  });
});

it('a copy that is out of sync saves no shard', () => {
  const { assignments, ...rest } = placed('ABC', {});
  const lagging = assignments.map((row) => ({ ...row, inSync: [row.leader] }));
  expect(measureLevels({ ...rest, assignments: lagging }).zoneLosses!.map((row) => row.withoutCopy)).toEqual([
    40, 40, 40,
  ]);
});

it('neither does one on a broker that is down', () => {
  const { brokers, ...rest } = placed('ABC', {});
  const { zoneLosses } = measureLevels({
    ...rest,
    brokers: brokers.with(0, { ...brokers[0]!, lifecycle: 'down' }),
  });
  expect(zoneLosses).toMatchObject(['B', 'C'].map((zone) => ({ zone, withoutAppends: 120 })));
});

it('blames no policy for what a cordon may have caused', () => {
  const { brokers, ...rest } = placed('ABCAB', {});
  const cordoned = brokers.with(2, { ...brokers[2]!, cordon: { untilMs: 1e12, reason: 'full' } });
  expect(measureLevels({ ...rest, brokers: cordoned }).zoneTrade).toBeUndefined();
});

it('names the resources whose own policy has the price', () => {
  const { resources, ...rest } = under(placed('ABCAB', { zonePolicy: 'zone' }), { zonePolicy: 'broker' });
  const { zoneTrade } = measureLevels({
    ...rest,
    resources: resources.map((row) => ({ ...row, zonePolicy: 'zone' })),
  });
  expect(dryRunCommand(zoneTrade!.other!)).toBe(
    'evenkeel resource alter stream:s0 --zone-policy broker --dry-run',
  );
});

describe('five copies in zones of 4, 2 and 2 brokers', () => {
  const REPORTS = {
    shards: new Map(),
    leasedUntilMs: new Map(),
    unheard: new Set<string>(),
    unconfirmed: new Map(),
  };
  function fivefold(zonePolicy: Policy['zonePolicy'], letters = 'AAAABBCC'): PlacementSnapshot {
    const empty = cluster(racks(letters), [{ name: 'ledger', shards: 48, factor: 5 }]);
    const resources = empty.resources.map((row) => ({ ...row, minInSync: 3 }));
    return place(under({ ...empty, resources }, { zonePolicy })).end;
  }

  it('under majority, the note that offers broker says what the loss of a zone would then stop', () => {
    expect(tradeSentences(measureLevels(fivefold('majority')).zoneTrade!).at(-1)).toBe(
      'the loss of a zone would then stop the appends of about 24 shards, instead of 0',
    );
  });

  it.each(['zone', 'broker'] as const)('under %s, a note offers majority', (zonePolicy) => {
    expect(measureLevels(fivefold(zonePolicy)).zoneTrade).toMatchObject({
      ...{ zonePolicy, crowded: 24, withoutAppends: 24 },
      other: { zonePolicy: 'majority', withoutAppends: 0 },
    });
  });

  it('a plan and a dry run that expose shards say so, with both numbers', () => {
    const safe = fivefold('majority');
    const changed = { ...under(safe, { zonePolicy: 'broker' }), layout: null };
    const risks = [
      plan(changed, REPORTS),
      previewLayout(safe, REPORTS, { policy: changed.policy }),
      plan(safe, REPORTS),
    ];
    const sentence = 'afterwards the loss of zone A would stop the appends of 24 shards, instead of 0';
    expect(risks.map(({ zoneRisks }) => riskSentences(zoneRisks))).toEqual([[sentence], [sentence], []]);
  });

  it('a third copy in a zone is avoided where copies are made, and no copy moves for that alone', () => {
    const start = fivefold('broker', 'AAAABBCD');
    expect(measureLevels(start).zoneLosses![0]).toMatchObject({ zone: 'A', withoutAppends: 24 });
    // Pairs of shards with two copies in A each exchange a follower, so that one has three, and the other one.
    const rows = start.assignments.map((row) => ({ ...row, replicas: [...row.replicas] }));
    const zoneOf = new Map(start.brokers.map(({ id, zone }) => [id, zone]));
    const inZone = (ids: readonly string[], zone: string) => ids.filter((id) => zoneOf.get(id) === zone);
    const gives = rows.find(
      (row) => inZone(row.replicas, 'A').length === 2 && inZone(row.replicas, 'B').length === 1,
    )!;
    const exchanges = rows.flatMap((takes) =>
      inZone(takes.replicas, 'A').length !== 2 || inZone(takes.replicas, 'B').length !== 2
        ? []
        : inZone(gives.replicas, 'A').flatMap((a) =>
            inZone(takes.replicas, 'B').map((b) => ({ takes, a, b })),
          ),
    );
    const { takes, a, b } = exchanges.find(
      (each) =>
        ![gives.leader, ...each.takes.replicas].includes(each.a) &&
        ![each.takes.leader, ...gives.replicas].includes(each.b),
    )!;
    gives.replicas[gives.replicas.indexOf(a)] = b;
    takes.replicas[takes.replicas.indexOf(b)] = a;
    const worse = {
      ...start,
      layout: null,
      assignments: rows.map((row) => ({ ...row, inSync: row.replicas })),
    };
    expect([measureLevels(worse).zoneLosses![0]!.withoutAppends, plan(worse, REPORTS).moves]).toEqual([
      25,
      [],
    ]);
  });
});

it('no note offers majority where that policy is in force', () => {
  const rows = cluster(racks('AABBBCCDD'), [{ name: 's', shards: 48, factor: 7 }], {
    zonePolicy: 'majority',
  });
  expect(measureLevels(place(rows).end).zoneTrade?.other?.zonePolicy).not.toBe('majority');
});

it('a note names a zone whose loss would stop more shards, although the worst zone stays the same', () => {
  const empty = cluster(racks('ABBCCCC'), [{ name: 's', shards: 48, factor: 4 }]);
  const resources = empty.resources.map((row) => ({ ...row, minInSync: 3 }));
  const { zoneTrade } = measureLevels(place(under({ ...empty, resources }, { zonePolicy: 'zone' })).end);
  expect(tradeSentences(zoneTrade!).at(-1)).toMatch(/^the loss of zone B .* about \d+ shards, instead of 0$/);
});
