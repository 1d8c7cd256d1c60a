import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bytecodePath, compile, loadBundle } from '../../../src/platform/bundle.ts';

/** Writes the files of a bundle. Returns the path of `entry.cjs`. */
function bundleOf(files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-bundle-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, source] of Object.entries(files)) writeFileSync(join(directory, name), source);
  return join(directory, 'entry.cjs');
}

describe('a bundle', () => {
  it('runs each file once, also where two require each other, and leaves other modules to Node', () => {
    const entry = bundleOf({
      'entry.cjs': `exports.runs = ['entry']; require('./other.cjs'); require('./other.cjs');
        exports.file = __filename; exports.sep = require('node:path').sep; // a last line without an end`,
      'other.cjs': "require('./entry.cjs').runs.push('other');",
    });
    expect(loadBundle(entry)).toEqual({ runs: ['entry', 'other'], file: entry, sep });
  });

  it('runs the bytecode that lies beside a file', () => {
    const entry = bundleOf({ 'entry.cjs': 'module.exports = 1;' });
    writeFileSync(bytecodePath(entry), compile(entry).createCachedData());
    // V8 compares only the length of the source.
    writeFileSync(entry, 'module.exports = 2;');
    expect(loadBundle(entry)).toBe(1);
  });

  it('compiles a file whose bytecode V8 refuses', () => {
    const entry = bundleOf({ 'entry.cjs': 'module.exports = 3;' });
    writeFileSync(bytecodePath(entry), Buffer.alloc(256, 'of another version'));
    expect(loadBundle(entry)).toBe(3);
  });
});
