// Each file in pinned/ is a session with a simulated cluster. `$` starts a command and `!` an event. Below a command
// stand its stderr (`2>`), its stdout, its exit code, and its answer (`json>`) in a second session with `-o json`.
// To pin a command, add its line. `UPDATE=1 npx vitest run tests/src/cli/pinned` writes the rest.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, it } from 'vitest';
import { parseDuration } from '../../../src/cli/framework/arguments.ts';
import { VERSION } from '../../../src/version.ts';
import { allCommands, type CliRun } from '../../support/worlds/cli.ts';
import { CliWorld } from '../../support/worlds/cli-world.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { answerSchema, ENVELOPE, fieldsOf, withoutAlias } from '../../../scripts/answer-schema.ts';

const FOLDER = join(import.meta.dirname, 'pinned');
const SESSIONS = readdirSync(FOLDER);
const COMMANDS = await allCommands();
const WITH_JSON = COMMANDS.filter(([, { options }]) => options.some(({ long }) => long === '--output')).map(
  ([path]) => path,
);
const SCHEMA = await answerSchema();
const validate = new Ajv2020({ strict: false }).compile(JSON.parse(SCHEMA));

/** These succeed only with real processes or disks: tests/cluster, doctor.test.ts and the tests of `broker` pin that. */
const SUCCEED_ELSEWHERE = [
  'serve',
  'dev',
  'sidecar',
  'console',
  'broker run',
  'broker check',
  'broker kept',
  'broker append-kept',
  'broker dismiss',
  'broker delete-kept',
  'broker undrop',
  'shard discard-unsaved',
  'shard park',
  'kafka run',
  'recover',
  'doctor',
];

/** Fields that change with the timing or the encoding of the log, which are not the subject here. */
const UNSTABLE =
  /^(revision|index|hash|stateHash|directory|next|requestId|bytes|(now|time|wall|heardAgo|waiting|downSince)Ms)$|(Index|Revision|AtMs)$/;

function masked(text: string): string {
  return text
    .replace(/(?<=(?:yes|no) +\d+) +\d+ +\d+(?= +\d+\.\d+\.)/g, (indexes) =>
      indexes.replace(/ +\d+/g, (cell) => '#'.padStart(cell.length)),
    )
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z|\b[\da-f]{16}\b/g, (timeOrId) => '#'.repeat(timeOrId.length))
    .replace(/\b\d{15}\b/g, (epoch) => '#'.repeat(epoch.length))
    .replace(/\d+ of \d+(?= committed)/g, '# of #')
    .replaceAll(VERSION, 'x.y.z')
    .replace(/\b(revision:?|commit|applied|last|entry) \d+( of \d+)?/g, '$1 #')
    .replace(/(?<=\b(?:for|in) )(?:\d+ m )?[\d.]+ s\b|[\d.]+ s(?= ago)/g, '# s')
    .replace(/(?<=of n\d: )[\d.]+ \w+$/m, '# KiB')
    .replace(/CONTACT +/, 'CONTACT        ')
    .replace(/"(\w+)":( ?)(\d[\d.]*|"[^"]*")/g, (all, key: string, gap: string) =>
      UNSTABLE.test(key) ? `"${key}":${gap}#` : all,
    );
}

function expectPinned(path: string, text: string): void {
  if (process.env['UPDATE'] === '1') writeFileSync(path, text);
  expect(text, 'UPDATE=1 writes the file').toBe(readFileSync(path, 'utf8'));
}

async function happen(world: CliWorld, [event, what = '', bytes]: readonly string[]): Promise<void> {
  if (event === 'sleep') await world.advance(parseDuration(what));
  else if (event === 'kill') world.killHost(what);
  else if (event === 'wipe') world.disks.delete(what);
  else if (event === 'broker') world.startBroker(what);
  else if (event === 'late-broker') world.after(1_000, () => world.startBroker(what));
  else if (event === 'traffic') world.keepAppending(what, Number(bytes));
  else if (event === 'node') world.begin(what, { initialClusterState: 'existing' }, ['n1', what]);
  else throw new Error(`no event named ${event}`);
}

/** Returns the run of each line; null for an event. `TMP` stands for an empty directory. */
async function play(script: readonly string[], ending: (line: string) => string): Promise<(CliRun | null)[]> {
  const world = await CliWorld.start();
  const { path, remove } = await temporaryDirectory();
  const runs: (CliRun | null)[] = [];
  for (const line of script) {
    if (line.startsWith('!')) {
      await happen(world, line.split(' ').slice(1));
      runs.push(null);
      continue;
    }
    const { code, out, note } = await world.cli(
      line.replace('$ evenkeel ', '').replaceAll('TMP', path) + ending(line),
      {
        env: { XDG_CONFIG_HOME: path },
        ...(/\bwatch\b/.test(line) && { interruptAfterMs: 2_500 }),
      },
    );
    runs.push({ code, out: out.replaceAll(path, 'TMP'), note: note.replaceAll(path, 'TMP') });
  }
  await remove();
  return runs;
}

const isOf = (path: string, line: string): boolean =>
  withoutAlias(line.replace('$ evenkeel ', '').replace(/\n|$/, ' ')).startsWith(`${path} `);
const takesJson = (line: string): boolean =>
  !/ -o |--help|--watch/.test(line) && WITH_JSON.some((path) => isOf(path, line));

/** Checks an answer against the published schema, and returns it on one line, or with a line for each field. */
function answerText({ out, code }: CliRun): string {
  const answer = JSON.parse(out) as { command?: string; error?: { exitCode: number } };
  if (answer.command === undefined) return 'the same';
  expect(validate(answer), out).toBe(true);
  expect(answer.error?.exitCode ?? code).toBe(code);
  const forms = [ENVELOPE, ...(answer.error === undefined ? fieldsOf(answer.command) : [])];
  expect(
    Object.keys(answer).filter((key) => !forms.some(({ shape }) => key in shape)),
    out,
  ).toEqual([]);
  const text = JSON.stringify(answer);
  return answer.error === undefined ? text.replace(/(?<=[\]}],|\[)(?=\{")|(?<=\}\],)/g, '\n  ') : text;
}

function transcript(line: string, plain: CliRun, json: CliRun): string {
  const prefixed = (prefix: string, text: string): string => text.replace(/^(?=.)/gm, prefix);
  expect(json.code, line).toBe(plain.code);
  const answer = takesJson(line) ? prefixed('json> ', `${answerText(json)}\n`) : '';
  return `${line}\n${masked(`${prefixed('2> ', plain.note)}${plain.out}exit ${plain.code}\n${answer}`)}`;
}

describe('the answers of the CLI', () => {
  it.each(SESSIONS)('are those of pinned/%s', async (name) => {
    const path = join(FOLDER, name);
    const script = readFileSync(path, 'utf8').match(/^(\$ evenkeel|!) .*/gm) ?? [];
    const plain = await play(script, () => '');
    const json = await play(script, (line) => (takesJson(line) ? ' -o json' : ''));
    const blocks = script.map((line, i) =>
      plain[i] && json[i] ? transcript(line, plain[i], json[i]) : `${line}\n`,
    );
    expectPinned(path, blocks.join('\n'));
  });

  it('are pinned for every command', () => {
    const blocks = SESSIONS.flatMap((name) =>
      readFileSync(join(FOLDER, name), 'utf8').split(/^(?=\$ evenkeel )/m),
    );
    const lacking = [...new Set(COMMANDS.map(([path]) => withoutAlias(path)))].filter((path) => {
      const own = blocks.filter((block) => isOf(path, block) && !/^.* --help/.test(block));
      return !SUCCEED_ELSEWHERE.includes(path) && !own.some((block) => /^exit 0$/m.test(block));
    });
    expect(lacking).toEqual([]);
  });

  it('have the schema of docs/cli.schema.json, which refuses other answers', () => {
    const answer = { command: 'broker remove', revision: 1, term: 1, leaderId: 'n1', removed: ['b1'] };
    expect(validate(answer)).toBe(true);
    for (const wrong of [{ removed: 'b1' }, { term: undefined }, { command: 'broker list' }, { error: {} }]) {
      expect(validate({ ...answer, ...wrong }), JSON.stringify(wrong)).toBe(false);
    }
  });
});
