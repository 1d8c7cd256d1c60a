import { expect, it } from 'vitest';
import type { RulesRow } from '../../../src/views/index.ts';
import { rulesChecks } from '../../../src/health/rules.ts';

it('a cluster without constraints has no health check of them', () => expect(rulesChecks([])).toEqual([]));

it.each<[string, boolean, Partial<RulesRow>[], RegExp]>([
  ['all are kept', true, [{}], /^every copy is where its constraints allow$/],
  [
    'leaders are outside their zone',
    true,
    [{ ledElsewhere: 1 }, {}],
    /allow; leaders outside their first zone: 1$/,
  ],
  ['a copy is misplaced', false, [{}, { misplaced: 1 }], /^r1 has 1 copy where/],
  [
    'a broker is lacking',
    false,
    [{ brokersLacking: 1, misplaced: 2 }],
    /^r0 needs 1 more live broker that meets [^;]*$/,
  ],
  [
    'three resources break them',
    false,
    Array.from({ length: 3 }, () => ({ misplaced: 2 })),
    /r2 has 2 copies [^;]*$/,
  ],
  [
    'four do',
    false,
    Array.from({ length: 4 }, () => ({ misplaced: 2, ledElsewhere: 2 })),
    /r2 [^;]*; and 1 more; leaders .*: 8$/,
  ],
])('if %s, the health check of constraints is ok: %s', (_, ok, rows, detail) => {
  const kept = { brokersLacking: 0, misplaced: 0, ledElsewhere: 0 };
  expect(rulesChecks(rows.map((row, n) => ({ resource: `r${n}`, ...kept, ...row })))).toEqual([
    {
      name: 'constraints',
      ok,
      detail: expect.stringMatching(detail) as string,
      facts: rows
        .filter(({ misplaced }) => misplaced > 0)
        .map((row) => ({
          code: 'constraints_unmet',
          fields: expect.objectContaining({ misplaced: row.misplaced }),
        })),
    },
  ]);
});
