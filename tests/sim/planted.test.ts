import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { PLANTED_FAULTS } from '../../sim/planted/faults.ts';

// Only the nightly run plants them, so a change of the sources would otherwise disarm one unnoticed.
it.each(PLANTED_FAULTS)('the planted fault $name fits the sources in exactly one place', ({ edits }) => {
  for (const { file, find } of edits) {
    const source = readFileSync(join(import.meta.dirname, '../..', file), 'utf8');
    expect(source.split(find).length - 1, `${file}: ${find}`).toBe(1);
  }
});
