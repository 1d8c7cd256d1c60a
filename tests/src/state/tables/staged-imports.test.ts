import { expect, it } from 'vitest';
import { StateHash } from '../../../../src/state/hash/hash.ts';
import { IMPORT_EXPIRY_MS, MAX_STAGED_IMPORTS } from '../../../../src/state/index.ts';
import { StagedImports } from '../../../../src/state/tables/staged-imports.ts';
import { assignment, broker, resource } from '../../../support/rows.ts';

function stage(
  imports: StagedImports,
  importId: string,
  part: number,
  at: { index: number; timeMs: number },
) {
  const resources = [resource(`${importId}-${part}`)];
  imports.stage({ importId, part, brokers: [], resources, assignments: [] }, at);
}

it('returns the parts of an import in order, and only if they are complete', () => {
  const imports = new StagedImports(new StateHash());
  stage(imports, 'a', 1, { index: 1, timeMs: 0 });
  expect(imports.collect('a', 1)).toBeNull();
  stage(imports, 'a', 0, { index: 2, timeMs: 0 });
  stage(imports, 'a', 0, { index: 3, timeMs: 0 });
  expect(imports.collect('a', 2)?.map(({ part }) => part)).toEqual([0, 1]);
  expect(imports.collect('a', 1)).toBeNull();
  expect(imports.list()).toEqual([{ importId: 'a', firstIndex: 1, parts: 2, rows: 2, lastPartAtMs: 0 }]);
});

it('drops an import without new parts for an hour, and the oldest of too many', () => {
  const imports = new StagedImports(new StateHash());
  const ids = Array.from({ length: MAX_STAGED_IMPORTS + 1 }, (_, i) => `i${i}`);
  for (const [i, id] of ids.entries()) stage(imports, id, 0, { index: i + 1, timeMs: i });
  expect(imports.list().map(({ importId }) => importId)).toEqual(ids.slice(1));
  imports.expire(IMPORT_EXPIRY_MS + 2);
  expect(imports.list().map(({ importId }) => importId)).toEqual(ids.slice(3));
  for (const id of ids) imports.drop(id);
  expect(imports.bytes).toBe(0);
});

it('keeps an import that takes longer than an hour, as long as parts arrive', () => {
  const imports = new StagedImports(new StateHash());
  for (let part = 0; part < 4; part++) {
    const timeMs = (part * IMPORT_EXPIRY_MS) / 2;
    imports.expire(timeMs);
    stage(imports, 'slow', part, { index: part + 1, timeMs });
  }
  expect(imports.collect('slow', 4)).toHaveLength(4);
});

it('a further part of an open import drops no other, and does not make its import younger', () => {
  const imports = new StagedImports(new StateHash());
  for (let i = 0; i < MAX_STAGED_IMPORTS; i++) stage(imports, `i${i}`, 0, { index: i + 1, timeMs: 9 });
  stage(imports, 'i0', 1, { index: 7, timeMs: 5 });
  expect(imports.list()).toHaveLength(MAX_STAGED_IMPORTS);
  expect(imports.list()[0]).toMatchObject({ importId: 'i0', firstIndex: 1, lastPartAtMs: 9 });
  expect(imports.parts.get('1/i0')?.firstIndex).toBe(1);
});

it('an import counts its brokers, resources and assignments as rows', () => {
  const imports = new StagedImports(new StateHash());
  const rows = {
    brokers: [broker('b1')],
    resources: [resource('s')],
    assignments: [assignment('stream:s/0', ['b1'])],
  };
  imports.stage({ importId: 'a', part: 0, ...rows }, { index: 1, timeMs: 0 });
  expect(imports.list()[0]?.rows).toBe(3);
});
