// Fails if npm knows of a vulnerability in a package that ships. npm gets a lock file with only those, because
// `--omit=dev` would leave out the console's. Some mirrors of the registry have no audit service.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { own, shipped } from './shipped.mjs';

const AUDIT = [
  'audit',
  '--package-lock-only',
  '--audit-level=moderate',
  '--fetch-retries=0',
  '--loglevel=warn',
];

const directory = mkdtempSync(join(tmpdir(), 'evenkeel-audit-'));
const lock = { lockfileVersion: 3, packages: { '': own, ...shipped } };
writeFileSync(join(directory, 'package.json'), JSON.stringify(own));
writeFileSync(join(directory, 'package-lock.json'), JSON.stringify(lock));
const { status, stdout, stderr } = spawnSync('npm', AUDIT, { cwd: directory, encoding: 'utf8' });
rmSync(directory, { recursive: true });

if (stderr.includes('audit endpoint returned an error')) {
  console.warn(
    'NOT AUDITED: this registry offers no audit. Run `node scripts/audit.mjs` against one that does.',
  );
} else {
  console.log(stdout + stderr);
  process.exitCode = status ?? 1;
}
