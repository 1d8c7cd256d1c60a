import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

// The console shares code with the nodes, and the other tests run it only in Chromium.
test('the console calls no method of Map that Firefox 140 lacks', () => {
  const scripts = globSync(join(import.meta.dirname, '../../../dist/console/**/*.js'));
  expect(scripts).not.toEqual([]);
  expect(scripts.filter((path) => readFileSync(path, 'utf8').includes('.getOrInsert'))).toEqual([]);
});
