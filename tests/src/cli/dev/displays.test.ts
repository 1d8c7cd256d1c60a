import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { painted } from '../../../../src/cli/framework/output/colour.ts';
import { EventLog } from '../../../../src/cli/dev/event-log.ts';
import type { Frame, Setting } from '../../../../src/cli/dev/screen/frame.ts';
import { picture } from '../../../../src/cli/dev/screen/picture.ts';
import { Screen } from '../../../../src/cli/dev/screen/screen.ts';
import type { CliEnvironment } from '../../../../src/cli/index.ts';

const NO_SPREADS = {
  maxLeaderSpreadPerResource: 0,
  leaderSpreadTotal: 0,
  copySpreadTotal: 0,
  maxCopySpreadPerResource: 0,
};
const setting: Setting = { banner: ['banner'], warnings: [], exports: [], program: 'evenkeel' };
const now = { 'stream:a': { b1: 1, b2: 1 }, 'stream:s': { b1: 2, b2: 2 } };
const two: Frame['brokers'] = ['b1', 'b2'].map((id) => ({ id, lifecycle: 'live' }));
const frame: Frame = {
  ...{ state: 'balanced', isBalanced: true, term: 2, leaderId: 'n1', troubles: [], minimum: 2, now },
  brokers: two,
  brokersBefore: two,
  before: { ...now, 'stream:s': { b1: 4 } },
  finished: [0, 1].map((n) => ({
    shard: `stream:s/${n}`,
    from: 'b1',
    to: 'b2',
    reason: 'balance',
    led: [4 - n, n],
  })),
  levels: {
    ...{ leaders: now, leadersTotal: { b1: 3, b2: 3 }, copiesTotal: { b1: 6, b2: 6 }, minZonesPerShard: 2 },
    ...NO_SPREADS,
    actual: NO_SPREADS,
    leftOut: [],
  },
};
const drawn = (shown: Frame, columns: number, rows: number): string =>
  painted(picture(shown, setting, { columns, rows }).join('\n'), false);

describe('the picture of dev', () => {
  it('has the worst resource first, a legend, moves with reasons and three commands', () => {
    expect(drawn(frame, 80, 24)).toMatchInlineSnapshot(`
      "BALANCED after 2 moves, the proven minimum
      banner
      raft leader n1, term 2

      LEADERS       b1       b2   spread
      s          4 → 2    0 → 2    4 → 0
      a          1 → 1    1 → 1    0 → 0
      total      5 → 3    1 → 3    4 → 0
      shards led, before → now; spread is most minus fewest

      LAST MOVES
      s/1 b1 → b2, balance: led 3 against 1
      s/0 b1 → b2, balance: led 4 against 0

      TRY in another terminal (Ctrl-C here stops all)
      evenkeel cluster health
      evenkeel shard explain s/0
      evenkeel stream create ads --shards 9"
    `);
  });

  it('has a bar for the load of each broker in the hot scene', () => {
    const figures = (b1: number, b2: number) => {
      const brokers = Object.entries({ b1, b2 }).map(([broker, load]) => ({
        broker,
        load,
        ratio: load / 1_000,
      }));
      return { brokers, busiest: brokers[0], tolerance: 10 } as never;
    };
    const before = figures(1_600, 400);
    const hot = drawn({ ...frame, state: 'starting', load: { before, now: before } }, 80, 24);
    expect(hot).toMatch(/^HOT: b1 has 1.60 times its bound/);
    const cool = drawn({ ...frame, load: { before, now: figures(1_000, 1_000) } }, 80, 24);
    expect(cool).toContain('b1  ██████████░░░░░░  1.6k → 1k\nb2  ██████████░░░░░░  400 → 1k');
  });

  it('fits every terminal and begins with the status', async () => {
    const upTo = (max: number) => fc.integer({ min: 1, max });
    await fc.assert(
      fc.property(upTo(200), upTo(60), upTo(32), upTo(80), (width, rows, brokerCount, resources) => {
        const columns = width + 30;
        const brokers = Array.from({ length: brokerCount }, (_, n) => ({
          id: 'b'.repeat(n + 1),
          lifecycle: 'live' as const,
        }));
        const many = Object.fromEntries(
          Array.from({ length: resources }, (_, n) => [`stream:${'s'.repeat(n + 1)}`, { b: n ** 2 }]),
        );
        const lines = drawn({ ...frame, brokers, now: many }, columns, rows).split('\n');
        expect(lines[0]).toMatch(/^BALANCED after 2 moves/);
        const height = lines.reduce((sum, { length }) => sum + Math.max(1, Math.ceil(length / columns)), 0);
        expect(height).toBeLessThanOrEqual(rows);
        // Only commands may wrap.
        expect(lines.filter((line) => line.length > columns && !line.startsWith('evenkeel '))).toEqual([]);
      }),
    );
  });

  it('keeps the spread of the start when a broker joins', () => {
    const joined: Frame = { ...frame, brokers: [...two, { id: 'b3', lifecycle: 'live' }] };
    expect(drawn(joined, 80, 24)).toMatch(/^a +1 → 1 +1 → 1 +0 → 0 +0 → 1$/m);
  });

  it('says that placement is paused, and how to resume it', () => {
    expect(drawn({ ...frame, state: 'paused' }, 50, 12)).toMatch(/^PAUSED[^]*evenkeel placement resume$/);
  });
});

it('the screen of dev shows quick moves one by one, draws only changes, and gives the cursor back', () => {
  const writes: string[] = [];
  let tick = (): void => {};
  const environment = {
    ...{ terminal: true, env: { NO_COLOR: '1' }, size: () => ({ columns: 80, rows: 24 }) },
    clock: { setTimeout: (run: () => void) => (tick = run), clearTimeout: () => {} },
    out: (text: string) => writes.push(text),
  } as unknown as CliEnvironment;
  const screen = new Screen(environment, setting);
  expect(writes.splice(0)[0]).toContain('\u001B[?25l');
  screen.show(frame);
  for (let n = 0; n < 5; n += 1) tick();
  expect(
    writes.splice(0).map((text) => /(BALANC\w*)[^]*\ns +(4 → \d)/.exec(text)?.slice(1).join(' ')),
  ).toEqual(['BALANCING 4 → 4', 'BALANCING 4 → 3', 'BALANCED 4 → 2']);
  screen.end();
  expect(writes.splice(0)[0]).toContain('\u001B[?25h');
  screen.show({ ...frame, state: 'paused' });
  expect(writes).toEqual([]);
});

describe('dev without a terminal', () => {
  const printed = (shown: Frame): string => {
    let out = '';
    const log = new EventLog((text) => void (out += text), setting, true);
    log.show(shown);
    log.show(shown);
    log.end();
    return out;
  };

  it('prints a line for each event', () => {
    expect(printed(frame).split('\n\n')[0]).toMatchInlineSnapshot(`
      "banner
      raft leader n1, term 2
      moved the leadership of stream:s/0 from b1 to b2 (1 of 2)
      moved the leadership of stream:s/1 from b1 to b2 (2 of 2)
      state: level (balanced)
      try in another terminal:
        evenkeel cluster health
        evenkeel shard explain s/0
        evenkeel stream create ads --shards 9"
    `);
    expect(printed(frame)).toMatch(/\ns:b1=2,b2=2\n[^]*leadership moves done 2, proven minimum 2\n$/);
    expect(printed(frame)).not.toContain('\u001B');
  });

  it('stops showing the minimum once the cluster needs more moves than at the start', () => {
    expect(printed({ ...frame, minimum: 1 })).toMatch(/\(1 of 1\)\n.*\(2\)\n/);
  });
});
