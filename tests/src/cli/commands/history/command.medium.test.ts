import { afterEach, beforeEach, expect, it } from 'vitest';
import type { AdminResult } from '../../../../../src/client/index.ts';
import { AdminNode } from '../../../../support/fakes/admin-node.ts';
import { runCli } from '../../../../support/worlds/cli.ts';
import { until } from '../../../../support/processes/cluster.ts';
import { decided } from '../../../../support/rows.ts';
import type { Harness } from '../../../apply/harness.ts';

let admin: AdminNode;
let h: Harness;
beforeEach(async () => {
  admin = await AdminNode.start();
  h = admin.node.harness;
  h.stamp = { wallMs: Date.now() - 7_200_000 };
  h.register('b1');
  h.create('s', { shards: 3 });
  h.stamp = { wallMs: Date.now(), by: 'token:ann' };
});
afterEach(() => admin.stop());

const words = (line: string): string[] => `${line} --endpoints ${admin.address}`.split(' ');
const page = async (line: string) =>
  JSON.parse((await runCli(words(`history ${line} -o json`))).out) as AdminResult<'history.list'>;
const ids = async (line: string): Promise<number[]> => (await page(line)).items.map(({ id }) => id);
const range = (from: number, length: number): number[] => Array.from({ length }, (_, i) => from + i);
function toggle(times: number): void {
  for (let i = 0; i < times; i++)
    h.ok({ type: 'overrideBroker', broker: 'b1', change: { weight: (h.broker('b1').weight % 2) + 1 } });
}

/** Runs a command that prints JSON lines. Acts after its first line, and ends it once it has printed a text. */
async function followed(line: string, act: () => void, last: string): Promise<Record<string, unknown>[]> {
  let [text, interrupt] = ['', (): void => {}];
  const onInterrupt = (callback: (signal: 'SIGINT') => void) => {
    interrupt = () => callback('SIGINT');
    return () => {};
  };
  const running = runCli(words(line), { environment: { out: (more) => void (text += more), onInterrupt } });
  await until('a line', async () => text !== '');
  act();
  await until(last, async () => text.includes(last));
  interrupt();
  await running;
  return text
    .trim()
    .split('\n')
    .map((each) => JSON.parse(each) as Record<string, unknown>);
}

it('history filters by shard, resource, broker, principal and age, also for what is gone', async () => {
  for (const n of [0, 1]) h.place({ shard: `stream:s/${n}`, next: decided(['b1']) });
  h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null });
  h.ok({ type: 'removeBroker', broker: 'b1', incarnation: null });
  expect(await ids('--shard s/1')).toEqual([2, 4, 5]);
  expect(await ids('--resource s --since 1h')).toEqual([3, 4, 5]);
  expect(await ids('--broker b1 --since 3h')).toEqual([1, 6]);
  expect(await ids('--broker b1 --by token:ann')).toEqual([6]);
});

it('history searches all events, and not only those of a page', async () => {
  h.place({ shard: 'stream:s/2', next: decided(['b1']) });
  toggle(1_200);
  expect(await ids('--search S/2')).toEqual([3]);
  expect(await ids('--search stream')).toEqual([]);
  expect(await ids('--search stream:s')).toEqual([2, 3]);
});

it('history reads many pages, and reports dropped events only where it shows their range', async () => {
  toggle(12_100);
  expect(await ids('--since 3h')).toEqual(range(103, 12_000));
  expect(await page('-n 1001')).toMatchObject({ next: 11_102, completeFrom: null });
  expect(await page('--resource s')).toMatchObject({ next: null, completeFrom: { id: 103 } });
});

it('history --follow prints each event once, however fast they come', async () => {
  const lines = await followed('history -n 1 --follow', () => toggle(1_500), '"id":1502');
  expect(lines.map(({ id }) => id)).toEqual(range(2, 1_501));
});

it('a watch has the events only if it asks for them', async () => {
  const lines = await followed('watch --from-revision 1 --history', () => toggle(1), 'broker_changed');
  expect(lines.map(({ kind }) => kind)).toEqual(['resource', 'history', 'broker', 'history']);
  expect(await followed('watch --from-revision 1', () => {}, '"weight":1')).toHaveLength(2);
});

it('the metrics count an event once for each of its shards', async () => {
  h.ok({
    type: 'placement',
    rows: range(0, 3).map((n) => h.row({ shard: `stream:s/${n}`, next: decided(['b1']) })),
  });
  const text = await (await fetch(`${admin.url}/metrics`)).text();
  expect(text).toMatch(/history_events_total\{event="shards_placed".*\} 3\n/);
});

it('history follows a resource back through a rename, and not to the next owner of its name', async () => {
  h.place({ next: decided(['b1']) });
  h.ok({ type: 'renameResource', kind: 'stream', name: 's', to: 't', expectedRevision: null });
  h.create('s');
  expect(await ids('--shard t/0')).toEqual([2, 3, 5]);
  expect(await ids('--resource s')).toEqual([2, 3, 4, 6]);
});

it('--since takes a date, and gives the same events as the duration since then', async () => {
  toggle(1_100);
  const date = new Date(Date.now() - 3_600_000).toISOString();
  const found = await page(`--since ${date}`);
  expect(found.items.map(({ id }) => id)).toEqual(await ids('--since 1h'));
  expect(found).toMatchObject({ items: { length: 1_100 }, next: null });
  expect(await ids('--since 2999-01-01')).toEqual([]);
});

it('choices take any letter case, and an option that takes one name says so if it gets two', async () => {
  const { out, note } = await runCli(words('history --broker b2 --broker b1 -o JSON'));
  expect(JSON.parse(out)).toMatchObject({ command: 'history' });
  expect(note).toBe('warning: --broker takes one value: only the last one counts\n');
});

it('a mistyped variable gets a warning with the right name', async () => {
  const env = { EVENKEEL_TOKENFILE: 'x', EVENKEEL_TLS_DIR: 'of a node' };
  expect((await runCli(words('history'), { env })).note).toBe(
    'warning: EVENKEEL_TOKENFILE is not a known variable; did you mean EVENKEEL_TOKEN_FILE?\n',
  );
});
