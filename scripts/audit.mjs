// Fails if npm knows of a vulnerability in a package that ships. Some mirrors of the registry have no audit service.
import { spawnSync } from 'node:child_process';

const AUDIT = ['audit', '--omit=dev', '--audit-level=moderate', '--fetch-retries=0'];
const { status, stdout, stderr } = spawnSync('npm', AUDIT, { encoding: 'utf8' });
if (stderr.includes('audit endpoint returned an error')) {
  console.warn(
    'NOT AUDITED: this registry offers no audit. Run `npm audit --omit=dev` against one that does.',
  );
} else {
  console.log(stdout + stderr);
  process.exitCode = status ?? 1;
}
