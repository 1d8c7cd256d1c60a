import { expect, it } from 'vitest';
import { ReadRounds } from '../../../../src/client/kit/read-rounds.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

function start(unreachable: readonly string[] = []) {
  const clock = new VirtualClock();
  const probes: string[] = [];
  const asked: (() => void)[] = [];
  const ended: string[] = [];
  const rounds = new ReadRounds({
    clock,
    name: 'orders/0',
    others: () => ['b2', 'b3'],
    probe: (copy, round) => !unreachable.includes(copy) && probes.push(`${copy} ${round}`) > 0,
    askNodes: (onAnswer) => void asked.push(onAnswer),
  });
  const read = (name: string) =>
    void rounds.join().then(
      () => ended.push(name),
      ({ code }) => ended.push(`${name} ${code}`),
    );
  return { clock, rounds, probes, asked, ended, read };
}

it('a round needs every copy, and the reads that arrive during it share the next', async () => {
  const { clock, rounds, probes, ended, read } = start();
  for (const name of ['first', 'second', 'third']) read(name);
  rounds.answered('b2', 1);
  await clock.advance(1);
  expect(ended).toEqual([]);
  rounds.answered('b3', 1);
  // An answer to the first round may have been given before the later reads arrived.
  for (const copy of ['b2', 'b3']) rounds.answered(copy, 1);
  await clock.advance(1);
  expect(ended).toEqual(['first']);
  for (const copy of ['b2', 'b3']) rounds.answered(copy, 2);
  await clock.advance(1);
  expect(ended).toEqual(['first', 'second', 'third']);
  expect(probes).toEqual(['b2 1', 'b3 1', 'b2 2', 'b3 2']);
});

it('a late answer of the nodes confirms no later round', async () => {
  const { clock, rounds, asked, ended, read } = start();
  read('first');
  await clock.advance(100);
  read('second');
  for (const copy of ['b2', 'b3']) rounds.answered(copy, 1);
  asked[0]!();
  await clock.advance(1);
  expect(ended).toEqual(['first']);
});

it('the nodes are asked at once for a copy that cannot be asked', async () => {
  const { clock, asked, ended, read } = start(['b3']);
  read('first');
  asked[0]!();
  await clock.advance(1);
  expect(ended).toEqual(['first']);
});

it('reads fail if nobody answers for 2 s, or the leadership ends', async () => {
  const { clock, rounds, ended, read } = start();
  for (const name of ['first', 'second']) read(name);
  await clock.advance(2_200);
  expect(ended).toEqual(['first unavailable']);
  rounds.close();
  await clock.advance(1);
  expect(ended).toEqual(['first unavailable', 'second unavailable']);
});
