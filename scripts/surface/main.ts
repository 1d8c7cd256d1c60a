// Compares the public surface with its record in surface/, after a build. `--update` writes the record.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { compare, describe, newlyRequired } from './record.ts';
import { offeredLists } from './sources.ts';

const ROOT = join(import.meta.dirname, '../..');
const REQUIRED = 'surface/required.txt';

const { update } = parseArgs({ options: { update: { type: 'boolean', default: false } } }).values;
const lists = Object.entries(await offeredLists(ROOT)).map(([name, lines]) => {
  const file = `surface/${name}.txt`;
  const recorded = readFileSync(join(ROOT, file), 'utf8').split(/\r?\n/).filter(Boolean);
  const offered = [...new Set(lines)].sort();
  const found = compare(recorded, offered);
  // A type leaves this list when it gets an export of its own, and exports.txt notices one that is gone.
  return { file, offered, ...found, ...(file === REQUIRED && { left: [] }) };
});

for (const list of lists) {
  for (const text of describe(update ? { ...list, added: [] } : list)) console.error(`${list.file}: ${text}`);
}

const required = lists.filter(({ file }) => file === REQUIRED).flatMap(newlyRequired);

if (lists.some(({ left }) => left.length > 0)) {
  fail('Programs rely on what was removed: offer it again, as deprecated. The record is unchanged.');
} else if (required.length > 0) {
  fail(
    `Programs that build such objects lack ${required.join(', ')}: make each optional, or put it into a new type that extends the old one. The record is unchanged.`,
  );
} else if (update) {
  for (const { file, offered } of lists) writeFileSync(join(ROOT, file), `${offered.join('\n')}\n`);
} else if (lists.some(({ changed, added }) => changed.length + added.length > 0)) {
  fail('If existing programs keep working with this, record it: npm run surface -- --update');
}

function fail(message: string): void {
  console.error(`\n${message}`);
  process.exitCode = 1;
}
