import { stripVTControlCharacters } from 'node:util';
import { beforeEach, describe, expect, it } from 'vitest';
import { CliWorld } from '../../../support/worlds/cli-world.ts';

let world: CliWorld;
beforeEach(async () => {
  world = await CliWorld.start();
});

describe('a destructive command on a terminal', () => {
  it('changes nothing unless the reply is yes', async () => {
    const replying = (reply: string) =>
      world.cli('stream delete orders', { environment: { ask: async () => reply } });
    for (const reply of ['', '\n', 'n\n', 'yesterday\n']) expect((await replying(reply)).code).toBe(4);
    expect((await world.cli('stream list -o name')).out).toBe('stream:orders\n');
    expect((await replying('Y\n')).code).toBe(0);
    expect((await world.cli('stream list -o name')).out).toBe('');
  });
});

describe('a table', () => {
  it('has colours only on a terminal without NO_COLOR, and keeps its columns with them', async () => {
    world.killHost('b3');
    await world.advance(10_000);
    const line = 'shard list --unhealthy';
    const environment = { terminal: true };
    const { out: plain } = await world.cli(line);
    const { out: coloured } = await world.cli(line, { environment });
    expect(coloured).toContain('\u001b[31mtoo few in sync\u001b[39m');
    expect(stripVTControlCharacters(coloured)).toBe(plain);
    expect((await world.cli(line, { environment, env: { NO_COLOR: '1' } })).out).toBe(plain);
  });

  it('shows the age of a heartbeat, how long a broker is down, and when its copies are replaced', async () => {
    const b3 = async (): Promise<string> => (await world.cli('broker show b3')).out;
    expect(await b3()).toMatch(/heard [01](\.\d)? s ago /);
    world.killHost('b3');
    await world.advance(100);
    expect(await b3()).toMatch(/heard .+ ago, not connected/);
    await world.advance(39_900);
    expect(await b3()).toMatch(/down for 4[01] s, copies replaced in 4 m 1[89] s/);
    await world.cli('placement pause');
    expect(await b3()).toContain('copies replaced once placement resumes');
  });

  it('shows the age of a move', async () => {
    await world.cli('move start orders/0 --to b3');
    await world.advance(1_200);
    expect((await world.cli('move list')).out).toMatch(/orders\/0 .* 1\.\d s ago/);
  });
});
