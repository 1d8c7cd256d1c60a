import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCli, type CliOptions, type CliRun } from '../../../../support/worlds/cli.ts';
import { until } from '../../../../support/processes/cluster.ts';
import { SecuredNodes } from '../../../../support/worlds/secured-nodes.ts';

const cluster = new SecuredNodes();
beforeAll(() => cluster.start(1).then(() => {}), 60_000);
afterAll(() => cluster.stop());

function run(line: string, token = cluster.bootstrap.token, options: CliOptions = {}): Promise<CliRun> {
  return runCli(line.split(' '), {
    ...options,
    env: { EVENKEEL_ENDPOINTS: cluster.address(), EVENKEEL_TOKEN: token },
  });
}

it('security token creates, lists and revokes a token, and audit tail shows its use', async () => {
  const { out: token } = await run('security token create ci --role view --expires-in never');
  expect(token).toMatch(/^evk_\w{81}\n$/);
  expect((await run('security token list')).out).toMatch(/^ci +view +never +never +token:bootstrap-/m);
  expect(await run('placement pause', token)).toMatchObject({
    code: 77,
    note: expect.stringContaining('needs the role operate'),
  });
  expect((await run('audit tail -n 1')).out).toMatch(
    /PARAMS\n\S+ +token:ci +127.0.0.1 +placement.pause +permission_denied +\{\}\n$/,
  );
  await run('security token revoke ci --yes');
  expect(await run('broker list', token)).toMatchObject({
    code: 77,
    note: expect.stringContaining('unauthenticated'),
  });
});

it('security token create -o json writes the secret only to a new private file', async () => {
  const file = join(cluster.directory, 'ann.token');
  expect((await run('security token create ann --role view -o json')).code).toBe(2);
  expect([(await run(`security token create ann --role root --out ${file}`)).code, existsSync(file)]).toEqual(
    [3, false],
  );
  const made = await run(`security token create ann --role view -o json --out ${file}`);
  expect([
    made.out.includes('"ann"'),
    JSON.stringify(made).includes('evk_'),
    statSync(file).mode & 0o777,
  ]).toEqual([true, false, 0o600]);
  expect((await run(`security token create bob --role view --out ${file}`)).code).toBe(3);
  expect((await run('broker list', readFileSync(file, 'utf8'))).code).toBe(0);
});

it.each([
  'TOKEN',
  'broker list --token=TOKEN',
  'broker list --token-file TOKEN',
  'security token revoke TOKEN',
  'broker show TOKEN',
])('the error of `%s` does not repeat the token', async (line) => {
  const { token } = cluster.bootstrap;
  const { code, out, note } = await run(`${line.replace('TOKEN', token)} -o json`);
  expect(code).not.toBe(0);
  expect(out + note).not.toContain(token.slice(21, 33));
});

it('audit tail --follow prints each new line once', async () => {
  let [stop, lines] = [(): void => {}, (): string[] => []];
  const running = run('audit tail --follow -n 1', undefined, {
    onStart(interrupt, seen) {
      [stop, lines] = [interrupt, () => seen().out.split('\n').slice(0, -1)];
    },
  });
  await until('the first line', async () => lines().length === 1);
  await run('placement pause');
  await until('the new lines', async () => lines().length >= 3);
  stop();
  expect((await running).code).toBe(0);
  expect(
    lines()
      .slice(1)
      .map((line): unknown => JSON.parse(line)),
  ).toMatchObject([{ method: 'session.open' }, { method: 'placement.pause' }]);
});

it('security token revoke warns of the last admin token before it asks', async () => {
  const { note } = await run(`security token revoke bootstrap-${cluster.bootstrap.id}`);
  expect(note).toMatch(/is the last admin token.*\n.*--yes/);
});
