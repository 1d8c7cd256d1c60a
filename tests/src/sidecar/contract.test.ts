import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { mayNameHook, readHealth } from '../../../src/sidecar/contract.ts';
import { blocksOf } from '../../docs/blocks.ts';

it.each([
  '/evenkeel-hooks/close',
  '//EVENKEEL-Hooks/close',
  '/visits/a/../../evenkeel-hooks/close',
  '/%65venkeel%2dhooks/close',
  '/%2565venkeel-hooks/close',
  '/%zz/../%65venkeel-hooks/close',
  '/even%09keel-hooks/close',
  '/even%E2%84%AAeel-hooks/close',
  Buffer.from('/even\u212Aeel-hooks/close').toString('latin1'),
  'http://any/evenkeel-hooks;v=1/close',
  '/index.php?r=evenkeel-hooks/close',
])('%s may name a hook', (url) => expect(mayNameHook(url)).toBe(true));

it.each(['/visits/evenkeel', '/evenkeel/hooks', '/search?q=evenkeel%20hooks', '/100%', '/Z%C3%BCrich'])(
  '%s names no hook',
  (url) => expect(mayNameHook(url)).toBe(false),
);

it.each(['ok', '{}', 'null', '{"pid": 1}', '{"pid": 1, "started": null}'])('%s names no process', (text) =>
  expect(readHealth({ status: 200, text })).toBeNull(),
);

it('tells two processes with one process id apart, and reads an error', () => {
  const [first, second] = ['{"pid":1,"started":5}', '{"pid":1,"started":6,"error":"no database"}'].map(
    (text) => readHealth({ status: 200, text }),
  );
  expect(first?.process).not.toBe(second?.process);
  expect([first?.error, second?.error]).toEqual([null, 'no database']);
});

it('the tutorial shows the program that the tests of faults run', () => {
  const shown = blocksOf(readFileSync('docs/tutorial-sidecar.md', 'utf8')).find(({ file }) => file !== null);
  expect(shown?.text).toBe(readFileSync('examples/python/visits.py', 'utf8'));
});
