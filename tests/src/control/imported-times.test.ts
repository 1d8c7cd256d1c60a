import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { BrokerWorld } from '../../support/worlds/broker-world.ts';
import { importOf } from '../apply/harness.ts';
import { assignment, importedBroker, replicated, staged } from '../../support/rows.ts';

const DAY_MS = 86_400_000;

describe.each([
  ['an older', 30 * DAY_MS, 60_000],
  ['a younger', 60_000, 30 * DAY_MS],
])('after the import of a file from %s cluster', (_which, fileMs, ownMs) => {
  /** Two brokers have all copies, one is down, and one never starts although a move names it. */
  async function imported() {
    const w = new BrokerWorld({ plans: true });
    for (const id of ['n1', 'n2', 'n3']) await w.node(id);
    w.quorum.write({ type: 'openSession' }, { deadlineMs: 1 }, ownMs);
    w.quorum.elect('n1');
    const at = { registeredAtMs: fileMs - 5_000 };
    const brokers = [
      importedBroker('b1', at),
      importedBroker('b2', at),
      importedBroker('b3', { ...at, lifecycle: 'down', downSinceMs: fileMs - 1_000 }),
      importedBroker('b4', at),
    ];
    const move = { ...staged(), role: 'follower', step: 'joining', from: null, to: 'b4' } as const;
    const times = { startedAtMs: fileMs - 1_000, progressAtMs: fileMs - 1_000 };
    const assignments = [
      assignment('stream:s/0', ['b1', 'b2']),
      assignment('stream:s/1', ['b1', 'b2', 'b4'], {
        inSync: ['b1', 'b2'],
        move: { ...move, ...times, copied: true },
      }),
      assignment('stream:s/2', ['b2', 'b3'], { inSync: ['b2'] }),
    ];
    const rows = { brokers, resources: [replicated('s', 3)], assignments };
    const policy = { ...DEFAULT_POLICY, restoreAfterMs: 20_000, moveStallMs: 15_000 };
    for (const command of importOf(rows, { policy, timeMs: fileMs })) await w.write(command);
    return w;
  }

  it('cluster time goes on: stalled moves end, lost copies are restored, leases of brokers that left run out', async () => {
    const w = await imported();
    const row = (n: number) => w.quorum.machine.view.assignments.get(`stream:s/${n}`);
    const beganMs = w.world.nowMs;
    const began = w.quorum.clusterTimeMs();
    const b1 = w.broker('b1');
    w.broker('b2');
    await w.until('b1 serves', () => b1.broker.serving.includes('stream:s/0'));
    expect(w.quorum.clusterTimeMs() - began).toBe(Math.floor(w.world.nowMs - beganMs));
    await w.until('the stalled move ends', () => row(1)?.move === null, 30_000);
    await w.until(
      'the copy of b3 is restored on another broker',
      () => row(2)?.replicas.join() !== 'b2,b3',
      30_000,
    );
    await w.outcome(b1.broker.leave({ drain: false }));
    await w.until('b2 leads the shard that b1 led', () => row(0)?.leader === 'b2', 20_000);
  });
});
