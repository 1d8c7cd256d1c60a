import { expect, it } from 'vitest';
import { readChanges } from '../../console/src/what-if/changes.ts';

it.each([
  ['add', 'Add brokers: "How many" must be a whole number from 1 to 500'],
  ['add:1.5', 'Add brokers: "How many" must be a whole number from 1 to 500'],
  ['add:501', 'Add brokers: "How many" must be a whole number from 1 to 500'],
  ['cap:b1', 'Cap a broker: "Most copies" must be a whole number from 0 to 1,000,000'],
  ['drain', 'Drain a broker: "Broker" is missing'],
  ['lose-zone:eu', 'Lose a zone: there is no zone "eu"'],
  ['add-workers:1:crats', 'Add workers: there is no service "crats"'],
  ['drian:b1', 'drian:b1: there is no such change'],
])('says what is wrong with the change %s of an address, and tries nothing', (source, text) => {
  expect(readChanges([source], [])).toEqual([{ source, text, isFaulty: true, events: [] }]);
});

it('adds brokers with or without a zone', () => {
  expect(readChanges(['add:1', 'add:1:c'], []).flatMap(({ events }) => events)).toEqual([
    { join: { id: 'new1' } },
    { join: { id: 'new2', zone: 'c' } },
  ]);
});
