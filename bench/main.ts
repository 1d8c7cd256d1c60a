/**
 * `npm run bench -- NAME [options]` builds the project and runs one benchmark. Without a name it lists them.
 *
 * Every file in a folder of `bench/`, apart from `support/`, is a benchmark with the name of that file. The list shows
 * the first sentence of its first comment.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const BENCH = import.meta.dirname;

function filesOf(folder: string): string[] {
  return readdirSync(join(BENCH, folder))
    .filter((file) => file.endsWith('.ts'))
    .map((file) => join(BENCH, folder, file));
}

function summaryOf(file: string): string {
  const [, comment = ''] = /\/\*\*([^]*?)\*\//.exec(readFileSync(file, 'utf8')) ?? [];
  const [sentence = ''] = comment.replace(/\s*\n\s*\*?\s*/g, ' ').split(/\.\s/);
  return sentence.trim();
}

function list(folders: readonly string[]): string {
  const groups = folders.map((folder) => {
    const lines = filesOf(folder).map((file) => `  ${basename(file, '.ts').padEnd(14)} ${summaryOf(file)}`);
    return [folder, ...lines].join('\n');
  });
  return ['npm run bench -- NAME [options]', ...groups].join('\n\n');
}

function run(program: string, args: readonly string[]): number {
  return spawnSync(program, args, { stdio: 'inherit' }).status ?? 1;
}

function main([name, ...options]: readonly string[]): number {
  const folders = readdirSync(BENCH, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== 'support')
    .map((entry) => entry.name);
  if (name === undefined || name === '--help') {
    console.log(list(folders));
    return 0;
  }
  const file = folders.flatMap(filesOf).find((each) => basename(each, '.ts') === name);
  if (file === undefined) {
    console.error(`There is no benchmark "${name}".\n\n${list(folders)}`);
    return 2;
  }
  const buildStatus = run('npm', ['run', '--silent', 'build']);
  if (buildStatus !== 0) return buildStatus;
  return run(process.execPath, ['--expose-gc', file, ...options]);
}

process.exitCode = main(process.argv.slice(2));
