import { describe, expect, it } from 'vitest';
import { commandProblem, type Batchable, type Command } from '../../../src/command/index.ts';
import { Batcher, MAX_WAIT_MS } from '../../../src/control/batcher.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { errorOf } from '../../../src/state/index.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { registration } from '../../support/rows.ts';
import { Harness } from '../apply/harness.ts';

const register = (id: string): Batchable => ({ type: 'registerBroker', broker: registration(id) });

/** A batcher whose entries a real state machine applies, each `commitMs` after its proposal. */
function rig({ commitMs = 5, copies = 0 } = {}) {
  const [clock, harness] = [new VirtualClock({ thorough: true }), new Harness()];
  harness.stamp = { wallMs: 1 };
  const sizes: number[] = [];
  const propose = async (command: Command) => {
    const problem = commandProblem(command);
    if (problem !== null) throw new EvenkeelError(problem.code, problem.message);
    sizes.push(command.type === 'batch' ? command.commands.length : 1);
    await new Promise<void>((resolve) => clock.setTimeout(resolve, commitMs));
    const result = harness.do(command);
    if (!result.ok) throw errorOf(result);
    return result;
  };
  const batcher = new Batcher({ clock, propose, copiesOn: () => copies });
  const outcomes: string[] = [];
  let proposed = 0;
  const run = async (commands: readonly Batchable[], ms = 50): Promise<void> => {
    for (const command of commands) {
      const i = proposed++;
      batcher.propose(command).then(
        () => (outcomes[i] = 'ok'),
        (error: EvenkeelError) => (outcomes[i] = error.code),
      );
    }
    await clock.advance(ms);
  };
  return { harness, sizes, outcomes, run };
}

describe('commands for brokers', () => {
  const many = Array.from({ length: 251 }, (_, n) => register(`b${n}`));

  it('share an entry, up to 200 of them, while another is in flight', async () => {
    const { harness, sizes, run } = rig();
    await run(many);
    expect([sizes, harness.state.brokers.size]).toEqual([[1, 200, 50], 251]);
  });

  it('have an entry each if they may rewrite many rows', async () => {
    const { sizes, run } = rig({ copies: 1_000 });
    const ends = many.slice(0, 30).map((_, n): Batchable => ({
      type: 'setLifecycle',
      broker: `b${n}`,
      incarnation: 1,
      lifecycle: 'down',
      silentSinceMs: 0,
    }));
    await run([...many.slice(0, 30), ...ends]);
    expect(sizes).toEqual(Array.from({ length: 60 }, () => 1));
  });

  it('do not wait long for a slow entry', async () => {
    const { sizes, run } = rig({ commitMs: 9_000 });
    await run(many.slice(0, 3), MAX_WAIT_MS);
    expect(sizes).toEqual([1, 2]);
  });

  it('are not failed by an invalid one among them', async () => {
    const { outcomes, run } = rig();
    await run([register('b1'), register('b2'), register('not an id'), register('b3')]);
    expect(outcomes).toEqual(['ok', 'ok', 'invalid_argument', 'ok']);
  });

  it('have the same results and history in one entry as in several', async () => {
    const commands: Batchable[] = [
      register('b1'),
      register('b2'),
      { type: 'confirm', broker: 'b3', incarnation: 1, shards: [] },
      { type: 'setCondition', broker: 'b2', incarnation: 1, stopping: true },
      { type: 'setLifecycle', broker: 'b2', incarnation: 1, lifecycle: 'left', silentSinceMs: 0 },
      { type: 'setCondition', broker: 'b1', incarnation: 7, stopping: true },
    ];
    const [shared, single] = [rig(), rig()];
    const events = async ({ harness, run }: typeof shared, groups: Batchable[][]): Promise<unknown[]> => {
      const told: unknown[] = [];
      harness.ring.subscribe(
        0,
        ({ history = [] }) =>
          told.push(...history.map(({ event, brokers, detail }) => [event, brokers, detail])),
        () => {},
      );
      for (const group of groups) await run(group);
      return told;
    };
    const told = await events(shared, [commands]);
    expect(told).toEqual(
      await events(
        single,
        commands.map((command) => [command]),
      ),
    );
    expect([told.length, shared.sizes]).toEqual([4, [1, 5]]);
    expect(shared.outcomes).toEqual(['ok', 'ok', 'must_register', 'ok', 'ok', 'stale_incarnation']);
    expect(single.outcomes).toEqual(shared.outcomes);
  });
});
