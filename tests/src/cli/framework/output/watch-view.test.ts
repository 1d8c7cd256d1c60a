import { stripVTControlCharacters } from 'node:util';
import { beforeEach, describe, expect, it } from 'vitest';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';
import { allCommands, type CliOptions, type CliRun } from '../../../../support/worlds/cli.ts';

let world: CliWorld;
beforeEach(async () => {
  world = await CliWorld.start();
});

const watch = (line: string, forMs: number, options: CliOptions = {}): Promise<CliRun> =>
  world.cli(`${line} --watch`, { ...options, interruptAfterMs: forMs });

describe('--watch', () => {
  it('is an option of every list, of the levels and of the health', async () => {
    const lacking = (await allCommands()).filter(
      ([path, { options }]) =>
        /(?<!profile|kafka) (list|levels|health)$/.test(path) &&
        !options.some(({ long }) => long === '--watch'),
    );
    expect(lacking.map(([path]) => path)).toEqual([]);
  });

  it('prints a line of JSON for each change, and none for ages', async () => {
    await world.cli('placement pause');
    world.after(3_500, () => world.startBroker('b4'));
    const { code, out } = await watch('broker list -o json', 8_000);
    const answers = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { items: object[] });
    expect(code).toBe(0);
    expect(answers.map(({ items }) => items.length)).toEqual([3, 4]);
  });

  it('goes on after a restart of the node, but fails if the first read does', async () => {
    world.after(1_500, () => world.killHost('n1'));
    world.after(6_000, () => world.begin('n1', {}, ['n1']));
    world.after(9_000, () => world.startBroker('b4'));
    const { code, out, note } = await watch('broker list -o name --timeout 1s', 15_000);
    expect({ code, out }).toEqual({ code: 0, out: 'b1\nb2\nb3\n\nb1\nb2\nb3\nb4\n' });
    expect(note).toMatch(/^out of date: /);
    expect((await watch('broker list --endpoints n7:7401', 15_000)).code).toBe(5);
  });

  it('redraws a terminal, and keeps within its rows', async () => {
    const environment = { terminal: true, size: () => ({ columns: 80, rows: 5 }) };
    const { out } = await watch('shard list', 1_500, { environment });
    const [, ...frames] = out.split('\u001b[H').map((frame) => stripVTControlCharacters(frame));
    expect(frames).toHaveLength(2);
    expect(frames[1]).toMatch(/^evenkeel shard list, .*\nSHARD .*\ncache:kv\/0 .*\nand 3 more lines\n$/);
  });
});
