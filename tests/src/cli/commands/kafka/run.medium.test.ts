import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findTools, openWorkspace, writePlan } from '../../../../../src/kafka/index.ts';
import { windowsCommandLine } from '../../../../../src/kafka/run/tools/program.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';
import { runCli, type CliOptions } from '../../../../support/worlds/cli.ts';
import { describeText, topic } from '../../../kafka/support/clusters.ts';
import { on, planOf } from '../../../kafka/support/plans.ts';
import { blocksOf } from '../../../../docs/blocks.ts';
import { readPage } from '../../../../../scripts/reference/pages.ts';

/** All of Kafka's tools, for a cluster that goes through the listings `0`, `1` and `2`. */
const TOOL = String.raw`#!/bin/sh
IFS='|'; echo "$(basename "$0")|$*" >>"$HOME/calls"
case $0$* in
  *--list*) echo 'No partition reassignments found.' ;;
  *kafka-topics*) cat "$HOME/0" ;;
  *kafka-log-dirs*) cat "$HOME/dirs" ;;
  *api-versions*) cat "$HOME/apis" ;;
  *--execute*) cp "$HOME/1" "$HOME/0" ;;
  *--election-type*) cp "$HOME/2" "$HOME/0" ;;
esac
`;
const BEFORE = topic('t', '3,1');
const AFTER = topic('t', '2,1');

let home = '';
const at = (...names: string[]) => join(home, ...names);
const calls = () => readFileSync(at('calls'), 'utf8').replaceAll(home, '').split('\n').slice(0, -1);

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'evenkeel-kafka-'));
  mkdirSync(at('kafka home', 'bin'), { recursive: true });
  for (const name of [
    'kafka-topics.sh',
    'kafka-reassign-partitions.sh',
    'kafka-leader-election',
    'kafka-log-dirs.sh',
    'kafka-broker-api-versions.sh',
  ])
    writeFileSync(at('kafka home', 'bin', name), TOOL, { mode: 0o755 });
  [BEFORE, [{ ...AFTER[0]!, leader: 1 }], AFTER].forEach((each, i) =>
    writeFileSync(at(String(i)), describeText(each)),
  );
  writeFileSync(at('calls'), '');
  writeFileSync(at('dirs'), JSON.stringify({ brokers: [{ broker: 3, logDirs: [{ partitions: [] }] }] }));
  writeFileSync(at('apis'), [1, 2, 3].map((id) => `k:${id} (id: ${id} rack: null) -> (\n)\n`).join(''));
  const { files } = planOf([...BEFORE, ...topic('u', '1')], { ...on('---'), remove: [3] });
  writePlan(at('plan'), files);
});
afterEach(() => rmSync(home, { recursive: true }));

function run(args: string[] = [], { env, ...options }: CliOptions = {}) {
  return runCli(['kafka', 'run', at('plan'), '--bootstrap-server', 'k:1', ...args], {
    env: { PATH: process.env['PATH']!, HOME: home, KAFKA_BIN: at('kafka home'), POLL_SECONDS: '0', ...env },
    ...options,
  });
}

it("a plan through Kafka's tools names the ACL if they list no topic", async () => {
  writeFileSync(at('0'), '');
  const { note } = await runCli(['kafka', 'plan', '--bootstrap-server', 'k:1'], {
    env: { PATH: process.env['PATH']!, HOME: home, KAFKA_BIN: at('kafka home') },
  });
  expect(note).toContain('lacks the ACL for Describe on the topics');
});

describe('kafka run', () => {
  it("calls Kafka's tools with the properties and the throttle, and leaves no file behind", async () => {
    const { code, out } = await run([], { env: { COMMAND_CONFIG: 'my *.conf', THROTTLE: '5MB' } });
    expect([code, out]).toEqual([0, 'broker 3 has no replica left in any topic\ndone: 1 partition moved\n']);
    expect(calls().filter((call) => call.includes('.json'))).toEqual([
      'kafka-reassign-partitions.sh|--bootstrap-server|k:1|--execute|--reassignment-json-file|/plan/request.json|--throttle|5000000|--command-config|my *.conf',
      'kafka-reassign-partitions.sh|--bootstrap-server|k:1|--verify|--reassignment-json-file|/plan/request.json|--command-config|my *.conf',
      'kafka-leader-election|--bootstrap-server|k:1|--election-type|preferred|--path-to-json-file|/plan/request.json|--admin.config|my *.conf',
    ]);
    expect(
      ['run.lock', 'request.json', 'throttles.json', 'rate.json'].filter((name) =>
        existsSync(at('plan', name)),
      ),
    ).toEqual([]);
  });

  it('runs a directory of release 0.2.0', async () => {
    rmSync(at('plan'), { recursive: true });
    cpSync(join(import.meta.dirname, 'plan-of-0.2.0'), at('plan'), { recursive: true });
    const { out } = await run(['-o', 'json']);
    expect(JSON.parse(out)).toMatchObject({ moved: 1, emptied: [3] });
    expect(calls().join()).toContain('--throttle|20000000');
  });

  it.each([
    ['SIGINT', false, 4],
    ['SIGHUP', true, 4],
    ['SIGHUP', false, 0],
  ])('after %s, with a terminal %s, exits with %i', async (signal, terminal, code) => {
    let isSent = false;
    const onInterrupt = (callback: (name: string) => void) => {
      if (!isSent) queueMicrotask(() => callback(signal));
      isSent = true;
      return () => {};
    };
    expect(await run([], { environment: { terminal, onInterrupt } })).toMatchObject({ code });
    expect(existsSync(at('plan', 'run.lock'))).toBe(false);
  });

  const edit = (name: string, from: string, to: string) => () =>
    writeFileSync(at('plan', name), readFileSync(at('plan', name), 'utf8').replace(from, to));

  it.each<[string, () => void]>([
    ['cannot find kafka-topics in', () => rmSync(at('kafka home', 'bin', 'kafka-topics.sh'))],
    ['has no plan', () => rmSync(at('plan'), { recursive: true })],
    ['has no plan.json', () => rmSync(at('plan', 'plan.json'))],
    ['which a newer release wrote', edit('plan.json', '"format":1', '"format":3')],
    ['moves[0].to: a broker is listed twice', edit('plan.json', '"to":[2,1]', '"to":[2,2]')],
    ['batch-001.json differs from step 1', edit('batch-001.json', '[2,1]', '[1,2]')],
    ['is running this plan', () => writeFileSync(at('plan', 'run.lock'), `${process.ppid} ${hostname()}\n`)],
    ['process 7 on other is running', () => writeFileSync(at('plan', 'run.lock'), '7 other\n')],
    ['process 8 on other is running', () => writeFileSync(at('plan', 'run.lock'), '8 other renewed\n')],
  ])('calls nothing, and says: %s', async (message, spoil) => {
    spoil();
    expect([(await run()).note, calls()]).toEqual([expect.stringContaining(message), []]);
  });

  it.each([
    [['--rollback'], /^the plan is rolled back\ndone: 0/],
    [['--step', '1'], /^only step 1 was run\ndone: 1/],
    [['--cancel'], /^no throttle of this plan is left\nfinished batches stay.*\nno partition/],
  ])('with %j does not sound like a finished plan', async (args, text) => {
    expect((await run(args)).out).toMatch(text);
  });

  it('says what it has checked if it cannot ask the log directories', async () => {
    rmSync(at('kafka home', 'bin', 'kafka-log-dirs.sh'));
    const { out } = await run();
    expect(out).toMatch(/^note: broker 3 is not among the replicas of the 1 topic .* were not checked/);
    expect(out).not.toContain('no replica left');
  });

  it('takes over the lock of another machine that no longer renews it', async () => {
    writeFileSync(at('plan', 'run.lock'), '8 other renewed\n');
    utimesSync(at('plan', 'run.lock'), 0, 0);
    expect(await run()).toMatchObject({
      code: 0,
      note: expect.stringContaining('8 on other has not renewed'),
    });
  });

  it('writes no request once its lock has been taken, and leaves that lock', () => {
    const workspace = openWorkspace(at('plan'), () => {});
    writeFileSync(at('plan', 'run.lock'), '8 other renewed\n');
    expect(() => workspace.request('{}')).toThrow('is running this plan');
    workspace.close();
    expect(existsSync(at('plan', 'run.lock'))).toBe(true);
  });

  it('names a tool that hangs after 15 s', async () => {
    writeFileSync(at('kafka home', 'bin', 'kafka-topics.sh'), '#!/bin/sh\nexec sleep 600\n');
    const [clock, notes, end] = [new VirtualClock(), [] as string[], new AbortController()];
    const note = (text: string) => notes.push(text);
    const tools = findTools({
      bootstrapServer: 'k:1',
      kafkaBin: at('kafka home'),
      env: process.env,
      clock,
      note,
    });
    const call = tools.run('kafka-topics', ['--describe'], end.signal);
    await clock.advance(15_000);
    end.abort();
    expect([(await call).isOk, notes]).toEqual([
      false,
      [expect.stringMatching(/^kafka-topics --describe has not answered .* Check --bootstrap-server/)],
    ]);
  });

  it.each([
    [['--no-throttle', '--throttle', '1MB']],
    [['--throttle', '1MB', '--no-throttle']],
    [['--cancel', '--throttle', '1MB']],
  ])('refuses %j', async (args) => {
    expect(await run(args)).toMatchObject({ code: 2, note: expect.stringContaining('--throttle') });
  });

  it('names a variable that it cannot read', async () => {
    expect(await run([], { env: { THROTTLE: 'fast' } })).toMatchObject({
      code: 2,
      note: expect.stringContaining('THROTTLE=fast is invalid. It must be a size like 50MB'),
    });
  });
});

describe('with --bootstrap-server', () => {
  const kafka = (...args: string[]) =>
    runCli(['kafka', ...args, '--bootstrap-server', 'k:1', '--command-config', 'c'], {
      env: { PATH: process.env['PATH']!, HOME: home, KAFKA_BIN: at('kafka home') },
    });

  it.each([['plan', '--remove', '3'], ['levels']])(
    '%s asks three tools, and saves what they print',
    async (...args) => {
      const { code, out, note } = await kafka(...args, '--out', at('new'));
      expect([code, note, calls()]).toEqual([
        0,
        '',
        [
          'kafka-topics.sh|--bootstrap-server|k:1|--describe|--command-config|c',
          'kafka-broker-api-versions.sh|--bootstrap-server|k:1|--command-config|c',
          'kafka-log-dirs.sh|--bootstrap-server|k:1|--describe|--command-config|c',
        ],
      ]);
      expect(out).toMatch(
        args[0] === 'plan' ? /kafka run .* --bootstrap-server k:1 --command-config c\n/ : /^3 .*\b1 +1 +1\b/m,
      );
      const read = (...names: string[]) => readFileSync(at(...names), 'utf8');
      expect(['topics', 'brokers', 'log-dirs'].map((name) => read('new', `kafka-${name}.txt`))).toEqual(
        ['0', 'apis', 'dirs'].map((name) => read(name)),
      );
    },
  );

  it.each<[string[], Record<string, string>, RegExp]>([
    [[], { KAFKA_BIN: 'kafka home' }, /^$/],
    [['--via', 'tools'], { PATH: 'kafka home/bin', KAFKA_VIA: 'direct' }, /^$/],
    [[], { KAFKA_BIN: 'kafka home', KAFKA_VIA: 'tools' }, /^$/],
    [['--via', 'tools'], {}, /cannot find kafka-topics in the PATH/],
    [[], { KAFKA_BIN: 'nowhere' }, /cannot find kafka-topics in .*--via direct/],
    // Only the direct way reads the file itself.
    [[], {}, /no such file: c/],
    [[], { PATH: 'kafka home/bin' }, /no such file: c/],
    [['--via', 'direct'], { KAFKA_BIN: 'kafka home' }, /no such file: c/],
    [[], { PATH: 'kafka home/bin', KAFKA_VIA: 'direct' }, /no such file: c/],
    [[], { KAFKA_VIA: 'java' }, /KAFKA_VIA=java is invalid/],
  ])('chooses its way by %j and %j', async (args, { PATH, KAFKA_BIN, ...env }, expected) => {
    const { note } = await runCli(
      ['kafka', 'levels', '--bootstrap-server', 'k:1', '--command-config', 'c', ...args],
      {
        env: {
          ...env,
          HOME: home,
          PATH: PATH ? `${at(PATH)}:${process.env['PATH']}` : KAFKA_BIN ? process.env['PATH']! : '',
          KAFKA_BIN: KAFKA_BIN ? at(KAFKA_BIN) : '',
        },
      },
    );
    expect(note).toMatch(expected);
  });

  it('asks for cordons only if the command places replicas', async () => {
    writeFileSync(at('kafka home', 'bin', 'kafka-configs.sh'), TOOL, { mode: 0o755 });
    const asked = () => calls().filter((call) => call.startsWith('kafka-configs'));
    await kafka('levels');
    expect(asked()).toEqual([]);
    await kafka('plan');
    expect(asked()).toHaveLength(1);
  });

  it('a plan does without the sizes, but not without the brokers', async () => {
    rmSync(at('dirs'));
    expect(await kafka('plan')).toMatchObject({
      code: 0,
      note: expect.stringContaining('kafka-log-dirs failed'),
    });
    rmSync(at('apis'));
    expect(await kafka('plan')).toMatchObject({
      code: 5,
      note: expect.stringContaining('kafka-broker-api-versions failed'),
    });
  });

  it('a broker that answers with an error gets a note, and no copy', async () => {
    const text = readFileSync(at('apis'), 'utf8');
    writeFileSync(
      at('apis'),
      `${text}k:4 (id: 4 rack: null) -> ERROR: org.apache.kafka.common.errors.DisconnectException\n`,
    );
    writeFileSync(at('0'), describeText(topic('t', '1 1 2 3')));
    const { notes, changes } = JSON.parse((await kafka('plan', '-o', 'json')).out);
    expect([notes, changes]).toMatchObject([
      expect.arrayContaining([expect.objectContaining({ code: 'broker_broken', names: ['4'] })]),
      { partitions: 0 },
    ]);
  });
});

it('a command line for Windows quotes what cmd.exe would act on, and refuses what it cannot quote', () => {
  expect(windowsCommandLine(['C:\\my kafka\\t.bat', '--topic', 'a|b', 'k=[0:1,0:2]'])).toBe(
    '"C:\\my kafka\\t.bat" --topic "a|b" "k=[0:1,0:2]"',
  );
  expect(() => windowsCommandLine(['%PATH%'])).toThrow('Windows cannot pass %PATH%');
});

/** Lets some lines of shell run before each tool. */
function beforeEachTool(lines: string): void {
  for (const name of readdirSync(at('kafka home', 'bin')))
    writeFileSync(
      at('kafka home', 'bin', name),
      TOOL.replace('\n', () => `\n${lines}\n`),
    );
}

describe('kafka run with tools in a container', () => {
  /** Like a container, it has other files, the settings of a broker, and standard input only with -i. */
  const KUBECTL = String.raw`#!/bin/sh
input=/dev/null; while [ "$1" != -- ]; do [ "$1" = -i ] && input=-; shift; done; shift
for word; do shift; case $word in /opt/kafka/*) word="$HOME/kafka home/bin/$(basename "$word")" ;; /dev/*) ;; /*) word=/pod$word ;; esac; set -- "$@" "$word"; done
cat $input | JMX_PORT=9999 "$@"
`;
  const READ_REQUEST = String.raw`[ -z "$JMX_PORT" ] || { echo 'Error: Port already in use'; exit 1; }
for word; do case $last in *-json-file)
  [ -e "$word" ] || { echo "Error: Unable to read file $word"; exit 1; }
  grep -q '"topic"' "$word" || { echo 'Error: The input string is not a valid JSON'; exit 1; } ;;
esac; last=$word; done`;

  function runByRecipe(change = (text: string) => text) {
    const recipe = blocksOf(readPage('docs/guides/kafka-runs.md')).find(({ text }) =>
      text.includes('kubectl exec'),
    )!;
    renameSync(
      at('kafka home', 'bin', 'kafka-leader-election'),
      at('kafka home', 'bin', 'kafka-leader-election.sh'),
    );
    beforeEachTool(READ_REQUEST);
    writeFileSync(at('kubectl'), KUBECTL, { mode: 0o755 });
    execFileSync('sh', ['-c', change(recipe.text).replaceAll(/^evenkeel .*/gm, '')], { cwd: home });
    rmSync(at('tools', 'kafka-configs.sh'));
    return run([], { env: { PATH: `${home}:${process.env['PATH']}`, KAFKA_BIN: at('tools') } });
  }

  it("works with the guide's wrapper, which cannot see the plan", async () => {
    const { out, note } = await runByRecipe();
    expect(out, note).toContain('done: 1 partition moved');
    expect(calls().filter((call) => call.includes('/dev/stdin'))).toHaveLength(3);
  });

  it('says so if the wrapper drops its standard input', async () => {
    const { note } = await runByRecipe((text) => text.replace(' -i ', ' '));
    expect(note).toMatch(/--execute failed: .*not a valid JSON\. A wrapper must pass its standard input on/);
  });
});

describe('kafka run whose bootstrap broker is lost', () => {
  const timeOutIf = (condition: string) =>
    beforeEachTool(`[ "$2" = k:1 ] && ${condition} && { echo 'Error: TimeoutException'; exit 1; }`);

  it('goes on through the other brokers', async () => {
    timeOutIf('grep -q execute "$HOME/calls"');
    expect((await run()).out).toContain('done: 1 partition moved');
    expect(calls().at(-1)).toContain('--bootstrap-server|k:1,k:2,k:3|');
  });

  it('starts through the brokers of the plan, unless they are those of another address', async () => {
    timeOutIf('true');
    writeFileSync(at('plan', 'kafka-brokers.txt'), 'other:1 (id: 1 rack: null) -> (\n)\n');
    expect((await run()).note).toContain('may list several brokers');
    cpSync(at('apis'), at('plan', 'kafka-brokers.txt'));
    expect((await run()).code).toBe(0);
  });
});

it.each([
  [
    'Exception in thread "main" java.lang.reflect.InvocationTargetException\nCaused by: java.net.BindException: Address already in use',
    'kill -ABRT $$',
    /ended by SIGABRT: .*caused by BindException: Address already in use\. .*KAFKA_OPTS and JMX_PORT/,
  ],
  [
    'Error occurred during initialization of VM\nCould not reserve enough space for object heap',
    'exit 1',
    /object heap\. .*KAFKA_HEAP_OPTS/,
  ],
  [
    'Unrecognized VM option X\nError: Could not create the Java Virtual Machine.',
    'exit 1',
    /VM option X\. Check KAFKA_OPTS/,
  ],
  ['', 'kill -KILL $$', /ended by SIGKILL\. It probably lacks memory/],
])('a JVM that dies is explained: %s', async (words, ending, message) => {
  beforeEachTool(`ulimit -c 0; echo '${words}' >&2; ${ending}`);
  expect((await run()).note).toMatch(message);
});
