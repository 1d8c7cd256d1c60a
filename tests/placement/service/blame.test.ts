import { expect, it } from 'vitest';
import { blameFor } from '../../../placement/service/index.ts';

const handler = {
  kind: 'handler',
  isUntried: false,
  isOwnerAtFault: false,
  failedOn: 1,
  hasHealthyWorker: true,
  othersFail: false,
} as const;
const outage = { hasHealthyWorker: false, othersFail: true };

it.each([
  ['a first failure', 'undecided', {}],
  ['a second one, which may be another bad machine', 'undecided', { failedOn: 2 }],
  ['a third one', 'shard', { failedOn: 3 }],
  ['a third one, on a worker at fault', 'shard', { failedOn: 3, isOwnerAtFault: true }],
  ['a further shard of a worker at fault', 'worker', { isOwnerAtFault: true }],
  ['an outage', 'nobody', outage],
  ['an outage beside an idle worker', 'undecided', { othersFail: true }],
  ['an outage, on a worker at fault', 'nobody', { ...outage, isOwnerAtFault: true }],
  ['an outage during a trial', 'nobody', { ...outage, isUntried: true }],
  ['a trial', 'release', { isUntried: true }],
  ['a trial beside old workers that fail in part', 'release', { isUntried: true, hasHealthyWorker: false }],
])('a handler: %s counts as %s', (_, blame, facts) => {
  expect(blameFor({ ...handler, ...facts })).toBe(blame);
});

const suspicion = { crashes: 4, independent: 3, missed: 0, on: ['a'], atMs: 0 };
const crash = { kind: 'crash', isUntried: false, suspicion, isIndependent: true, isAlone: true } as const;

it.each([
  ['the fourth', 'shard', {}],
  ['the third', 'worker', { suspicion: { ...suspicion, crashes: 3 } }],
  ['the fourth, after one without the shard', 'worker', { suspicion: { ...suspicion, missed: 1 } }],
  ['the eighth, after many without it', 'shard', { suspicion: { ...suspicion, crashes: 8, missed: 20 } }],
  ['the same machine again', 'worker', { isIndependent: false }],
  ['one that another shard explains', 'worker', { isAlone: false }],
  ['one in a trial', 'release', { isUntried: true }],
])('a crash: %s counts against the %s', (_, blame, facts) => {
  expect(blameFor({ ...crash, ...facts })).toBe(blame);
});
