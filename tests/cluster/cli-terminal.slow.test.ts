import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, type TestContext } from 'vitest';
import { importOf } from '../src/apply/harness.ts';
import { AdminNode } from '../support/fakes/admin-node.ts';
import { needs } from '../support/processes/installed.ts';
import { assignment, HALF_WAY, importedBroker, replicated } from '../support/rows.ts';
import { Tmux } from '../support/processes/tmux.ts';

let admin: AdminNode;
let home: string;
beforeAll(async () => {
  admin = await AdminNode.start();
  const rows = {
    brokers: ['east-1', 'west-1'].map((id) => importedBroker(id)),
    resources: [replicated('orders', 30), replicated('kv', 1, { kind: 'cache' }), replicated('spare', 1)],
    assignments: Array.from({ length: 30 }, (_, i) => assignment(`stream:orders/${i}`, ['east-1', 'west-1'])),
  };
  for (const command of importOf(rows)) admin.node.harness.ok(command);
  admin.node.serve('placement.progress', async () => HALF_WAY);
  home = mkdtempSync(join(tmpdir(), 'evenkeel-home-'));
  symlinkSync(join(import.meta.dirname, '../../dist/src/main.js'), join(home, 'evenkeel'));
  writeFileSync(join(home, 'data.json'), '');
  // Without this directory, fish starts by reading all manual pages.
  for (const name of [
    'data-n1',
    '.local/share/fish/generated_completions',
    '.cache/fish/generated_completions',
  ])
    mkdirSync(join(home, name), { recursive: true });
});
afterAll(async () => {
  await admin.stop();
  rmSync(home, { recursive: true, force: true });
});

function terminal(context: TestContext, columns: number, rows: number): Tmux {
  needs(context, 'tmux');
  const tmux = new Tmux(columns, rows);
  context.onTestFinished(() => tmux.close());
  tmux.type(`cd ${home}; export HOME=$PWD PATH=$PWD:$PATH EVENKEEL_ENDPOINTS=${admin.url}; clear`, 'Enter');
  return tmux;
}

describe('the Tab key', () => {
  it.for([
    ['bash', '--norc', 'source <(evenkeel completion bash)'],
    ['zsh', '-f', 'source <(evenkeel completion zsh)'],
    ['fish', '--no-config', 'evenkeel completion fish | source'],
  ] as const)('completes in %s', async ([shell, flag, setUp], context) => {
    needs(context, shell);
    const tmux = terminal(context, 200, 60);
    tmux.type(`exec ${shell} ${flag}`, 'Enter', `${setUp}; echo is'' ready`, 'Enter');
    await tmux.shows(/is ready/);
    for (const [typed, completed] of [
      ['mo\tstart cache:k\t\t--to=e\t--role f\t', 'move start cache:kv/0 --to=east-1 --role follower '],
      ['stream show o\t', 'stream show orders '],
      ['placement policy zoneP\tm\t', 'placement policy zonePolicy=majority '],
      ['plan -f data.\t', 'plan -f data.json '],
      ['doctor da\t', 'doctor data-n1/'],
    ]) {
      tmux.type('C-u', `evenkeel ${typed}END`);
      expect(await tmux.shows(new RegExp(`evenkeel ${completed}END`))).not.toContain('error');
    }
  });
});

describe('on a terminal', () => {
  it('a destructive command asks, unless its input is not the terminal', async (context) => {
    const tmux = terminal(context, 100, 24);
    tmux.type('echo y | evenkeel stream delete --all; evenkeel stream delete spare', 'Enter');
    await tmux.shows(/add --yes to confirm.*\nThis will delete stream:spare .* \[y\/N\]$/);
    expect(admin.node.state.resources.has('stream:spare')).toBe(true);
    tmux.type('y', 'Enter');
    await tmux.shows(/deleted stream:spare/);
  });

  it('--watch keeps its heading in view at every size, and Ctrl-C ends it', async (context) => {
    const tmux = terminal(context, 50, 12);
    tmux.type('evenkeel shard list --watch', 'Enter');
    await tmux.shows(/^evenkeel shard list.*\nSHARD.*\n(stream:.*\n){8}and 22 more lines$/);
    tmux.resize(200, 60);
    await tmux.shows(/^evenkeel shard list.*\nSHARD.*(\nstream:.*){30}$/);
    tmux.resize(80, 24);
    await tmux.shows(/^evenkeel shard list.*\nSHARD.*\n(stream:.*\n){20}and 10 more lines$/);
    tmux.type('C-c', 'echo exit $?', 'Enter');
    await tmux.shows(/exit 0/);
  });

  it('--wait draws a bar, and removes it at Ctrl-C', async (context) => {
    const tmux = terminal(context, 200, 24);
    tmux.type('evenkeel broker drain west-1 --wait', 'Enter');
    await tmux.shows(/draining west-1\nwaiting until [^░]*\n░+ west-1: 0 leaders, 30 copies left.*$/);
    tmux.type('C-c');
    expect(await tmux.shows(/the drain continues/)).not.toContain('░');
  });
});
