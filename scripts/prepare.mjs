// npm runs this as the script `prepare`: after `npm ci`, before it packs, and when it installs from a git URL.
import { execSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';

const isSet = (option) => process.env[`npm_config_${option}`] === 'true';
// For a git URL, npm runs `npm install` in a temporary clone. That install inherits `--global`, so it fetches no build tools,
// and without `--install-links` it leaves the global package as a link to the clone, which npm then deletes.
const lacksTools = isSet('global') && !existsSync('node_modules/typescript');

if (isSet('ignore_scripts')) {
  console.error('dist is not built again, because ignore-scripts is set');
} else if (lacksTools && !isSet('install_links')) {
  console.error(
    'To install evenkeel globally from its sources, run: npm install --global --install-links URL',
  );
  process.exitCode = 1;
} else {
  if (lacksTools)
    execSync('npm ci --global=false --include=dev --ignore-scripts --no-audit --no-fund', {
      stdio: 'inherit',
    });
  rmSync('dist', { recursive: true, force: true });
  execSync('npm run --silent --global=false build', { stdio: 'inherit' });
}
