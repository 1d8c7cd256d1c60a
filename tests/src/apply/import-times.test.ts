import { expect, it } from 'vitest';
import { fileTime, ImportedTimes } from '../../../src/apply/import.ts';
import { drained } from '../../support/drained.ts';
import { assignment, importedBroker, staged } from '../../support/rows.ts';

it('an imported time is as long ago as it was when the file was written, but not below 0', () => {
  const times = new ImportedTimes(10_000, 4_000);
  expect(times.at(9_000)).toBe(3_000);
  expect(times.at(5_000)).toBe(0);
  expect(new ImportedTimes(4_000, 10_000).registeredAt(0), 'a missing time').toBe(0);
  expect(new ImportedTimes(4_000, 10_000).registeredAt(1)).toBe(6_001);
});

it('a file was written at its own time, or at the latest time in its rows', () => {
  const brokers = [
    importedBroker('b1', { registeredAtMs: 5 }),
    importedBroker('b2', { lifecycle: 'down', downSinceMs: 7 }),
  ];
  const move = staged({ startedAtMs: 6, progressAtMs: 9 });
  const rows = { brokers, resources: [], assignments: [assignment('stream:s/0', ['b1', 'b2'], { move })] };
  expect(drained(fileTime({ ...rows, assignments: [] }, null))).toBe(7);
  expect(drained(fileTime(rows, null))).toBe(9);
  expect(drained(fileTime(rows, 20))).toBe(20);
});
