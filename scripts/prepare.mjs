// npm runs this as the script `prepare`: after `npm ci`, before it packs, and when it installs from a git URL.
import { execSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';

const { npm_config_ignore_scripts: ignoresScripts, npm_config_global: isGlobal } = process.env;

if (ignoresScripts === 'true') {
  console.error('dist is not built again, because ignore-scripts is set');
} else {
  // For a git URL, npm runs `npm install` in a temporary clone. That install inherits `--global`, so it fetches no build tools.
  if (isGlobal === 'true' && !existsSync('node_modules/typescript'))
    execSync('npm ci --global=false --include=dev --ignore-scripts --no-audit --no-fund', {
      stdio: 'inherit',
    });
  rmSync('dist', { recursive: true, force: true });
  execSync('npm run --silent --global=false build', { stdio: 'inherit' });
}
