import { expect, it } from 'vitest';
import { QuorumRounds } from '../../../../src/control/leases/rounds.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

interface Round {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Rounds that end when the test says so. */
function world(): { rounds: QuorumRounds; started: Round[]; join: (name: string) => void; ended: string[] } {
  const started: Round[] = [];
  const ended: string[] = [];
  const rounds = new QuorumRounds(
    new VirtualClock(),
    () => new Promise((resolve, reject) => void started.push({ resolve, reject })),
  );
  const join = (name: string): void =>
    void rounds.join().then(
      () => ended.push(name),
      (error: Error) => ended.push(`${name}: ${error.message}`),
    );
  return { rounds, started, join, ended };
}

const settle = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

it('a caller waits for a round that starts after its call, and shares it', async () => {
  const { started, join, ended } = world();
  join('a');
  join('b');
  join('c');
  started[0]?.resolve();
  await settle();
  expect(ended).toEqual(['a']);
  expect(started).toHaveLength(2);
  started[1]?.resolve();
  await settle();
  expect(ended).toEqual(['a', 'b', 'c']);
  expect(started).toHaveLength(2);
});

it('a failed round rejects only the callers that waited for it', async () => {
  const { started, join, ended } = world();
  join('a');
  join('b');
  started[0]?.reject(new Error('no quorum'));
  await settle();
  started[1]?.resolve();
  await settle();
  expect(ended).toEqual(['a: no quorum', 'b']);
});
