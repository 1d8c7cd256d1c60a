import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { allCommands, runCli } from '../support/worlds/cli.ts';
import { Cluster, rpc, until } from '../support/processes/cluster.ts';
import { clusterFile, skewed } from '../support/plans/layouts.ts';

const HUGE = '9'.repeat(40);
const LONG = 'x'.repeat(5_000);

/** Command lines with their exit code and the text that the message must contain. */
const CASES: readonly (readonly [line: string, code: number, says: RegExp])[] = [
  // Wrong.
  ['broker show nobody', 3, /no broker named nobody; .* \(not_found\)/],
  ['broker can-stop nobody', 3, /no broker named nobody/],
  ['broker drain nobody', 3, /nobody.*\(not_found\)/],
  ['broker undrain nobody', 3, /nobody.*\(not_found\)/],
  ['broker set nobody --weight 2', 3, /nobody.*\(not_found\)/],
  ['broker maintenance nobody on', 3, /nobody.*\(not_found\)/],
  ['broker cordon nobody', 3, /nobody.*\(not_found\)/],
  ['broker uncordon nobody', 3, /nobody.*\(not_found\)/],
  ['broker undamp nobody', 3, /nobody.*\(not_found\)/],
  ['broker evict nobody --yes', 3, /nobody.*\(not_found\)/],
  ['broker readmit nobody', 3, /nobody.*\(not_found\)/],
  ['resource rename nobody other', 3, /nobody.*\(not_found\)/],
  ['resource protect nobody', 3, /nobody.*\(not_found\)/],
  ['resource unprotect nobody', 3, /nobody.*\(not_found\)/],
  ['history --broker nobody', 3, /nobody.*\(not_found\)/],
  ['apply -f nobody.yaml', 3, /no such file: nobody\.yaml/],
  ['broker remove nobody', 3, /nobody.*\(not_found\)/],
  [
    'broker remove b1 --yes',
    4,
    /b1 still holds 2 shards \(stream:s\/0, stream:s\/1\): drain it.*\(refused\)/,
  ],
  ['broker remove b1 --yes --wait --wait-timeout 50ms', 124, /b1: 2 leaders, 2 copies left; .* after 50ms/],
  ['broker drain b/1', 3, /b\/1.*\(invalid_argument\)/],
  [`broker drain ${LONG}`, 3, /\(invalid_argument\)/],
  ['broker drain b1 --wait-timeout soon', 2, /duration like 500ms/],
  ['broker drain b1 --wait-timeout -5s', 2, /duration like 500ms/],
  ['broker drain b1 --force', 2, /unknown option '--force'/],
  ['resource show nothing', 3, /nothing.*\(not_found\)/],
  ['resource alter nothing --shards 3', 3, /nothing.*\(not_found\)/],
  ['resource delete nothing', 3, /nothing.*\(not_found\)/],
  ['resource create s --shards 2', 4, /stream:s already exists \(already_exists\)/],
  ['resource create x --shards 0', 3, /shards.*\(invalid_argument\)/],
  ['resource create x --shards 1.5', 2, /whole number/],
  ['resource create x --shards -1', 2, /whole number/],
  [`resource create x --shards ${HUGE}`, 2, /whole number/],
  ['resource create x --shards 9007199254740991', 3, /shards.*\((limit_exceeded|invalid_argument)\)/],
  ['resource create x --shards 100001', 3, /shards.*\((limit_exceeded|invalid_argument)\)/],
  ['resource create x --shards 1 --replication-factor 0', 3, /--replication-factor.*\(invalid_argument\)/],
  [
    'resource create x --shards 1 --replication-factor 17',
    3,
    /--replication-factor.*\((limit_exceeded|invalid_argument)\)/,
  ],
  ['resource create a/b/c/d --shards 1', 3, /a\/b\/c\/d.*1 to 3.*\(invalid_argument\)/],
  [`resource create ${LONG} --shards 1`, 3, /\(invalid_argument\)/],
  [`resource create x --shards 1 --label a=${LONG}`, 3, /label.*4096.*\((limit_exceeded|invalid_argument)\)/],
  ['resource create x --shards 1 --zone-policy rack', 2, /Allowed choices are broker, zone, majority/],
  ['resource alter s --shards 1', 3, /stream:s has 2 shards: the number can only grow \(invalid_argument\)/],
  [
    'resource alter s --shards 3 --expected-revision 1',
    4,
    /stream:s is at revision \d+, not 1.*\(conflict\)/,
  ],
  ['resource alter s', 3, /\(invalid_argument\)/],
  [
    'resource alter s --replication-factor 99',
    3,
    /--replication-factor.*\((limit_exceeded|invalid_argument)\)/,
  ],
  ['shard show s', 3, /\(invalid_argument\)/],
  ['shard show s/99', 3, /s\/99.*\(not_found\)/],
  ['shard explain s/99', 3, /stream:s\/99; .*\(not_found\)/],
  ['shard explain none/0', 3, /stream:none\/0; .*\(not_found\)/],
  ['shard park s/0', 4, /stream:s\/0 is a shard of brokers.*\(refused\)/],
  ['shard discard-unsaved s/99 --yes', 3, /s\/99.*\(not_found\)/],
  ['shard discard-unsaved s/0 --yes', 4, /no worker reports keys of stream:s\/0.*\(refused\)/],
  ['shard resume s/99', 3, /s\/99.*\(not_found\)/],
  ['shard abandon s/99', 3, /s\/99.*\(not_found\)/],
  ['shard abandon s/0 --yes', 4, /stream:s\/0: b1.* \(refused\)/],
  [`shard show s/${HUGE}`, 3, /\(invalid_argument\)/],
  ['move start s/0 --to nobody', 3, /nobody.*\(not_found\)/],
  ['move start s/99 --to b2', 3, /stream:s\/99; .*\(not_found\)/],
  ['move start s/0 --to b1', 4, /b1 already leads it \(refused\)/],
  ['move start s/0 --to b2 --expected-generation 7', 4, /stream:s\/0 is at generation 1, not 7 \(stale\)/],
  [`move start s/0 --to b2 --expected-generation ${HUGE}`, 2, /whole number/],
  ['move start s/0', 2, /required option '--to <broker>' not specified/],
  ['move start s/0 --to b2 --role boss', 2, /Allowed choices are leader, follower/],
  ['move start s/0 --to b2 --role follower', 3, /--from is required for a follower.*\(invalid_argument\)/],
  ['move cancel s/0', 4, /no move in flight, so there is nothing to cancel \(refused\)/],
  ['move cancel s/99', 3, /stream:s\/99; .*\(not_found\)/],
  ['placement policy nonsense=1', 3, /nonsense.*\(invalid_argument\)/],
  ['placement policy maxConcurrentMoves', 3, /maxConcurrentMoves.*key=value.*\(invalid_argument\)/],
  ['placement policy maxConcurrentMoves=0', 3, /maxConcurrentMoves.*\(invalid_argument\)/],
  ['placement policy maxConcurrentMoves=-1', 3, /maxConcurrentMoves.*\(invalid_argument\)/],
  [
    `placement policy maxConcurrentMoves=${HUGE}`,
    3,
    /maxConcurrentMoves.*\((limit_exceeded|invalid_argument)\)/,
  ],
  ['placement policy maxConcurrentMoves=many', 3, /maxConcurrentMoves.*\(invalid_argument\)/],
  ['placement policy zonePolicy=rack', 3, /zonePolicy.*\(invalid_argument\)/],
  ['placement policy paused=perhaps', 3, /paused.*\(invalid_argument\)/],
  ['placement policy restoreAfterMs=1 --expected-revision 1', 4, /revision.*\(conflict\)/],
  ['placement plan --output xml', 2, /Allowed choices are table, wide, json, yaml/],
  ['placement shuffle', 2, /unknown command 'shuffle'/],
  ['placement rebalance s', 2, /too many arguments/],
  ['placement status s', 2, /too many arguments/],
  ['placement approve 99', 4, /layout 99.*\(refused\)/],
  ['placement discard 99', 4, /layout 99.*\(refused\)/],
  ['placement pause now', 2, /too many arguments/],
  ['cluster status now', 2, /too many arguments/],
  ['cluster status --timeout 61s', 2, /at most 60s/],
  ['cluster status --endpoints localhost', 3, /endpoint "localhost" is not host:port.*\(invalid_argument\)/],
  ['cluster status --endpoints ftp://127.0.0.1:7401', 3, /endpoint "ftp:.*" is not host:port/],
  ['cluster status --endpoints ,', 3, /no endpoints given.*\(invalid_argument\)/],
  ['cluster health --output text', 2, /Allowed choices are table, wide, json, yaml/],
  ['version now', 2, /too many arguments/],
  ['raft status n1', 2, /too many arguments/],
  ['raft transfer n9', 3, /no member named n9.*the members are n1, n2, n3 \(not_found\)/],
  [`raft transfer ${LONG}`, 3, /\(invalid_argument\)/],
  ['raft snapshot n9', 3, /no member named n9.*the members are n1, n2, n3 \(not_found\)/],
  [`raft snapshot ${LONG}`, 3, /\(invalid_argument\)/],
  ['raft snapshot n1 n2', 2, /too many arguments/],
  ['raft transfer n1 n2', 2, /too many arguments/],
  ['member list --all', 2, /unknown option '--all'/],
  ['member add n9', 3, /n9 does not run yet: start it on an empty directory with .*\(not_found\)/],
  ['member add n9 --address nowhere', 3, /address.*\(invalid_argument\)/],
  ['member promote n9', 3, /no member named n9; the members are n1, n2, n3 \(not_found\)/],
  ['member remove n9 --yes', 3, /no member named n9.*\(not_found\)/],
  ['member replace n9', 3, /no member named n9.*\(not_found\)/],
  ['member update n9 --address 127.0.0.1:1', 3, /no member named n9.*\(not_found\)/],
  ['member update n1', 2, /required option '--address <host:port>' not specified/],
  ['security init --dir d --members n1', 2, /as id=host/],
  ['security issue b1 --dir d', 2, /Give broker\/ID/],
  ['security token create t --role root', 3, /--role: a role is view/],
  ['security token list t', 2, /too many arguments/],
  ['security token revoke t --yes', 3, /no token named t;/],
  ['audit tail --limit 5000', 3, /--limit must be at most 1000/],
  ['profile list p', 2, /too many arguments/],
  ['profile set p/q', 3, /profile "p\/q" must/],
  ['profile use p', 3, /no profile named p;/],
  ['backup create missing/file', 3, /cannot write missing.file: its directory does not exist/],
  ['backup verify missing', 3, /no such file: missing \(not_found\)/],
  ['restore missing --data-dir new', 3, /no such file: missing \(not_found\)/],
  ['recover --data-dir missing', 3, /missing is not the data directory of a node/],
  ['doctor missing', 3, /no such directory: missing \(not_found\)/],
  ['broker kept missing', 3, /missing is not the data directory of a broker/],
  ['broker delete-kept missing --yes', 3, /missing is not the data directory of a broker/],
  ['broker append-kept missing s/0', 3, /missing is not the data directory of a broker/],
  ['cluster epochs raise --above 9000000000000000 --yes', 3, /above/],
  ['broker dismiss nobody --yes', 3, /nobody.*\(not_found\)/],
  ['broker undrop missing', 3, /missing is not the data directory of a broker/],
  ['broker undrop good.json', 3, /good\.json is not the data directory of a broker/],
  ['recover --data-dir good.json', 3, /good\.json is not the data directory of a node/],
  ['resolve s --shard 99', 3, /shard 99 does not exist.*\(not_found\)/],
  ['shard adopt s/99 --from b2 --yes', 3, /s\/99.*\(not_found\)/],
  ['shard adopt s/0 --from b2 --yes', 4, /stream:s\/0: b1 has all records.*\(refused\)/],
  ['cluster version lower', 2, /Allowed choices are hold, release, raise/],
  ['kafka levels --topics good.json', 3, /good\.json is not the output of kafka-topics --describe/],
  ['kafka plan --topics missing.txt --no-racks', 3, /no such file: missing\.txt/],
  ['kafka plan --topics missing.txt --json', 2, /Did you mean -o json/],
  ['kafka run missing --bootstrap-server 127.0.0.1:1', 3, /missing has no plan/],
  ['kafka assign --partitions 1 --replication-factor 2 --racks 1=a', 3, /2 replicas do not fit on 1 live/],
  ['broker list b1', 2, /too many arguments/],
  ['broker undrain', 2, /missing required argument 'broker'/],
  ['broker append s/99 value', 3, /s\/99.*\(not_found\)/],
  ['broker append s/0', 2, /missing required argument 'value'/],
  [
    'broker append s/0 value',
    4,
    /broker b1 has no address "data": only reference brokers take this command \(refused\)/,
  ],
  ['broker read s/0 --from -1', 2, /whole number/],
  [`broker read s/0 --limit ${HUGE}`, 2, /whole number/],
  ['resource list s', 2, /too many arguments/],
  ['shard list --resource a/b/c/d', 3, /a\/b\/c\/d.*1 to 3.*\(invalid_argument\)/],
  ['shard list --kind topic', 2, /Allowed choices are stream, cache/],
  ['move list --from b1', 2, /unknown option '--from'/],
  ['placement levels s', 2, /too many arguments/],
  ['placement replication --kind stream', 2, /unknown option '--kind'/],
  ['placement resume now', 2, /too many arguments/],
  ['watch --from-revision later', 2, /whole number/],
  ['watch --from-revision 999999999', 4, /has seen revision 999999999.*\(wrong_cluster\)/],
  ['export file.json', 2, /too many arguments/],
  ['completion csh', 2, /Allowed choices are bash, zsh, fish/],
  ['dev --nodes 0', 3, /--nodes 0: it must be 1 to 7 \(invalid_argument\)/],
  [`dev --brokers ${HUGE}`, 2, /whole number/],
  ['dev --port 99999 --cluster good.json', 3, /--port 99999.*\(invalid_argument\)/],
  ['dev --cluster missing.json', 3, /no such file: missing\.json/],
  ['sidecar --id w1 --listen 127.0.0.1:0 --resource s --shards 1 --key-pattern ^/a', 2, /It needs a group/],
  ['broker check', 2, /missing required argument 'command'/],
  ['broker check -- no-such-program', 3, /cannot run "no-such-program": .*\(not_found\)/],
  ['broker run', 2, /required option '--id <id>' not specified/],
  ['broker run --id b9 --cluster-id c --data-dir d --advertise 0.0.0.0', 2, /other brokers can dial/],
  ['broker run --id b9 --cluster-id c --data-dir d --probe-listen 7602', 2, /must be host:port/],
  ['broker run --id b9 --cluster-id c --data-dir d --copy-rate 0', 2, /1 or more/],
  // Contradictory arguments.
  ['placement policy --expected-revision 3', 2, /--expected-revision is for a change/],
  ['move start s/0 --from b2 --to b2', 4, /stream:s\/0: b1 leads it, not b2 \(refused\)/],
  ['broker remove b1 --yes --wait-timeout 50ms', 124, /b1: 2 leaders, 2 copies left; .* after 50ms/],
  ['stream show cache:s', 3, /is a cache, but the command is for a stream \(invalid_argument\)/],
  ['resource create cache:x --kind stream --shards 1', 3, /is a cache, but the command is for a stream/],
  ['simulate --live -f file.json', 2, /cannot be used with/],
  ['simulate', 2, /give a cluster file with -f, or start from a running cluster with --live/],
  ['simulate --live --max-passes none', 2, /whole number/],
  ['simulate --live --events missing.json', 3, /no such file: missing\.json/],
  ['simulate --live --events events.json', 3, /event 1 \(move\).*\(invalid_argument\)/],
  ['console -f missing.json', 3, /no such file: missing\.json/],
  ['console -f good.json --port 65536', 2, /must be at most 65535/],
  ['plan -f missing.json', 3, /no such file: missing\.json/],
  ['plan', 2, /required option '-f, --file <path>' not specified/],
  ['import -f broken.json', 3, /broken\.json is not JSON.*\(invalid_argument\)/],
  ['import -f good.json', 4, /in use.*overwrite.*\(refused\)/],
];

/** By command: options that take any text, and options with which the command would run. */
const TAKEN: Readonly<Record<string, readonly string[]>> = {
  '*': ['endpoints'],
  dev: ['data-dir'],
  export: ['out'],
  history: ['search'],
  'broker run': ['id', 'cluster-id', 'data-dir', 'listen', 'zone', 'label'],
};

/** Returns a line for each option and argument of a command, with an invalid value. */
function spoiled(path: string, command: Command): string[][] {
  const words = path.split(' ');
  const values = [LONG, `${HUGE}!`, ''];
  const given = command.registeredArguments.filter(({ required }) => required).map(() => 's/0');
  const needed = command.options.filter(({ mandatory }) => mandatory);
  const lines: string[][] = [[...words, ...given, `--${LONG}`]];
  if (!command.registeredArguments.some(({ variadic }) => variadic)) {
    const most = command.registeredArguments.map(() => 's/0');
    lines.push([...words, ...most, 'one-too-many', ...needed.flatMap(({ long }) => [long ?? '', 'x'])]);
  }
  for (const option of command.options) {
    const name = option.name();
    if (TAKEN['*']?.includes(name) || TAKEN[path]?.includes(name)) continue;
    const rest = needed.filter((other) => other !== option).flatMap(({ long }) => [long ?? '', 'good.json']);
    if (!option.required) lines.push([...words, ...given, ...rest, `--${name}=${LONG}`]);
    else for (const value of values) lines.push([...words, ...given, ...rest, `--${name}`, value]);
  }
  // Any name will do for a new file.
  if (given.length === 0 || path === 'backup create') return lines;
  const complete = needed.flatMap(({ long }) => [long ?? '', 'good.json']);
  return [...lines, ...values.map((value) => [...words, ...given.map(() => value), ...complete])];
}

/** bad-input.slow.test.ts has the options of `serve`. */
const COMMANDS = (await allCommands()).filter(([path]) => path !== 'serve');

const FILES = {
  'broken.json': '{',
  'good.json': '{"version": 1, "brokers": [], "resources": []}',
  'events.json': '[{"move": {"shard": "stream:s/0", "to": "b1"}}]',
};

describe('an invalid command', () => {
  let cluster: Cluster;
  let before: unknown;
  const exported = async (): Promise<unknown> => (await rpc(cluster.address(0), 'export'))['cluster'];

  beforeAll(async () => {
    cluster = await Cluster.start({ flags: ['--expiry-ms', '3600000', '--lease-ms', '3000000'] });
    const stream = skewed({ name: 's', brokers: ['b1', 'b2'], leaders: [2, 0], replicationFactor: 2 });
    await cluster.import(clusterFile(['b1', 'b2'], [stream], { paused: true }));
    await until('the first layout', async () => 'layout' in ((await exported()) as object));
    before = await exported();
  });
  afterAll(async () => {
    await cluster.stop();
  });

  it.each(CASES.map(([line, ...rest]) => [line.slice(0, 80), line, ...rest] as const))(
    '%s',
    async (_, line, code, says) => {
      const alone =
        /^(plan|completion|console|dev|doctor|backup verify|restore|recover|kafka|broker (run|check|kept|delete-kept|undrop)|profile|security init|security issue)( |$)|^simulate( |$)(?!.*--live)|--endpoints/.test(
          line,
        );
      const args = [...line.split(' '), ...(alone ? [] : ['--endpoints', cluster.endpoints])];
      const run = await runCli(args, { files: FILES });
      expect(run.note).toMatch(says);
      expect(run.code, run.note).toBe(code);
      expect(run.out).toBe('');
      // One readable line, even with a huge argument, and no stack.
      expect(run.note).not.toMatch(/\n\s+at /);
      expect(run.note.length).toBeLessThan(1_000);
    },
  );

  it('is tested for every command', () => {
    const without = COMMANDS.map(([path]) => path).filter(
      (path) => !/^(stream|cache) /.test(path) && !CASES.some(([line]) => `${line} `.startsWith(`${path} `)),
    );
    expect(without).toEqual([]);
  });

  it.each(COMMANDS)('%s refuses an invalid value of every option and argument', async (path, command) => {
    const online = command.options.some(({ long }) => long === '--endpoints') && path !== 'broker run';
    for (const line of spoiled(path, command)) {
      const run = await runCli([...line, ...(online ? ['--endpoints', cluster.endpoints] : [])], {
        files: FILES,
      });
      const said = `${line.join(' ').slice(0, 100)}: ${run.note}`;
      expect([2, 3, 4], said).toContain(run.code);
      expect(run.out, said).toBe('');
      expect(run.note, said).toMatch(/^error: /);
      expect(run.note, said).not.toMatch(/\n\s+at |\(internal\)/);
      expect(run.note.length, said).toBeLessThan(1_000);
      expect(existsSync('good.json'), `${said} has made a directory`).toBe(false);
    }
  });

  it('changes nothing on any member', async () => {
    expect(await exported()).toEqual(before);
    await until('one state', async () => cluster.sameHash());
    expect(cluster.nodes.every((node) => node?.running)).toBe(true);
  });

  it.each([
    ['GET', '/v1/nothing', undefined, 404, 'not_found'],
    ['POST', '/v1/brokers/nobody/drain', undefined, 404, 'not_found'],
    ['GET', '/v1/brokers/b1/drain', undefined, 405, 'unknown_method'],
    ['POST', '/v1/shard-moves', '{"shard": "stream:s/0"}', 400, 'invalid_argument'],
    ['POST', '/v1/shard-moves', '{"shard": "stream:s/0", "to": "b1"}', 409, 'refused'],
    ['POST', '/v1/shard-moves', '{"shard": ', 400, 'invalid_argument'],
    [
      'POST',
      '/v1/shard-moves',
      JSON.stringify({ shard: 'x'.repeat(2_000_000), to: 'b1' }),
      413,
      'limit_exceeded',
    ],
    ['DELETE', '/v1/shard-moves/stream%3As%2F0', undefined, 409, 'refused'],
    ['DELETE', '/v1/shard-moves/stream%3As%2F99', undefined, 404, 'not_found'],
    ['DELETE', '/v1/shard-moves/%', undefined, 404, 'not_found'],
    ['POST', '/v1/placement/pause', '{"now": true}', 400, 'invalid_argument'],
    ['GET', '/v1/placement/plan?colour=red', undefined, 400, 'invalid_argument'],
    ['GET', '/v1/shard-assignments?limit=0', undefined, 400, 'invalid_argument'],
    ['GET', '/v1/shard-assignments?limit=99999999999999999999', undefined, 400, 'invalid_argument'],
  ])('%s %s (%#) is refused with the right status and code', async (method, path, body, status, code) => {
    const response = await fetch(`http://${cluster.address(1)}${path}`, {
      method,
      ...(body === undefined ? {} : { body, headers: { 'content-type': 'application/json' } }),
    });
    const answer = (await response.json()) as { error: { code: string; message: string } };
    expect([response.status, answer.error.code], answer.error.message).toEqual([status, code]);
  });

  it('GET and POST under /v1 do the same as the commands', async () => {
    const get = async (path: string): Promise<Record<string, unknown>> =>
      (await (await fetch(`http://${cluster.address(2)}${path}`)).json()) as Record<string, unknown>;
    const post = async (path: string): Promise<number> =>
      (await fetch(`http://${cluster.address(2)}${path}`, { method: 'POST' })).status;
    expect((await get('/v1/shard-assignments?leader=b1'))['items']).toHaveLength(2);
    expect(await post('/v1/placement/resume')).toBe(200);
    expect(await post('/v1/placement/pause')).toBe(200);
    expect((await cluster.status()).placement.paused).toBe(true);
    expect(await get('/v1/placement/plan')).toMatchObject({
      steps: expect.any(Array),
      waiting: expect.any(Array),
    });
    expect(await post('/v1/brokers/b2/drain')).toBe(200);
    expect(await get('/v1/brokers/b2')).toMatchObject({ broker: { drain: true, lifecycle: 'draining' } });
    expect(await post('/v1/brokers/b2/undrain')).toBe(200);
  });
});
