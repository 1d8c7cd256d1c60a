import { describe, expect, test } from 'vitest';
import type { Entry } from '../../../raft/index.ts';
import { Machine } from '../../../src/apply/index.ts';
import { decodeStored, encodeStored } from '../../../src/platform/encoding/msgpack.ts';
import { decodeSnapshot, encodeSnapshot } from '../../../src/state/index.ts';
import { loadOldSnapshot, type OldSnapshot } from '../../../src/upgrade/3a7cf9e/snapshot.ts';
import { Translator } from '../../../src/upgrade/3a7cf9e/translator.ts';
import { ChangeRing } from '../../../src/watch/index.ts';
import { applyAll } from '../../support/apply-all.ts';
import { readFixture, RELEASES } from '../../support/fixtures.ts';

interface RandomLog {
  readonly entries: readonly (Omit<Entry, 'data'> & { readonly data: string })[];
  readonly snapshots: readonly string[];
}

const LOGS = readFixture<RandomLog[]>('0.0.0', 'random-logs');

test.each(LOGS.map((log, n) => [n, log] as const))(
  'random log %i leads from each snapshot of 0.0.0 to the next one',
  (_n, log) => {
    const entries = log.entries.map((entry) => ({ ...entry, data: Buffer.from(entry.data, 'base64') }));
    let before: OldSnapshot | null = null;
    expect(log.snapshots.length).toBeGreaterThan(5);
    for (const text of log.snapshots) {
      const next = decodeStored(Buffer.from(text, 'base64')) as OldSnapshot;
      const from = before?.header.appliedIndex ?? 0;
      const machine = new Machine(new ChangeRing());
      if (before !== null) machine.restore(encodeSnapshot(loadOldSnapshot(before)), from);
      const translator = new Translator(before);
      applyAll(
        machine,
        entries.slice(from, next.header.appliedIndex).map((entry) => translator.translate(entry)),
      );
      const expected = loadOldSnapshot(next);
      expect(decodeStored(machine.snapshot())).toEqual(decodeStored(encodeSnapshot(expected)));
      expect(machine.view.stateHash).toBe(expected.stateHash);
      before = next;
    }
  },
);

const LATER_LOGS = RELEASES.slice(1).flatMap((release) =>
  readFixture<RandomLog[]>(release, 'random-logs').map((log, n) => [n, release, log] as const),
);

// If this fails, a rule has changed without a new cluster version: members of two releases would reach different states.
test.each(LATER_LOGS)(
  "random log %i of %s leads to that release's snapshots by today's rules",
  (_n, _release, log) => {
    const entries = log.entries.map((entry) => ({ ...entry, data: Buffer.from(entry.data, 'base64') }));
    const machine = new Machine(new ChangeRing());
    expect(log.snapshots.length).toBeGreaterThan(3);
    for (const text of log.snapshots) {
      const expected = decodeSnapshot(Buffer.from(text, 'base64'));
      applyAll(machine, entries.slice(machine.view.appliedIndex, expected.appliedIndex));
      expect(decodeStored(machine.snapshot())).toEqual(decodeStored(encodeSnapshot(expected)));
      expect(machine.view.stateHash).toBe(expected.stateHash);
    }
  },
);

describe('an entry of 0.0.0 does not run', () => {
  function log() {
    const translator = new Translator(null);
    let index = 0;
    /** Returns whether the entry keeps its command. */
    const runs = (envelope: object): boolean => {
      const command = { type: 'setDrain', broker: 'b1', drain: true };
      const data = encodeStored({ version: 1, timeMs: 0, request: null, inTerm: null, command, ...envelope });
      const carried = translator.translate({ index: ++index, term: 2, kind: 'command', data });
      return (decodeStored(carried.data) as unknown[])[2] !== null;
    };
    return {
      runs,
      open: () => runs({ command: { type: 'openSession' } }),
      ask: (session: number, n: number) => runs({ request: { session, n } }),
    };
  }

  test('if an earlier term decided it', () => {
    const { runs } = log();
    expect([runs({ inTerm: 1 }), runs({ inTerm: 2 })]).toEqual([false, true]);
  });

  test('if it is a retry, or below the last 128 requests of its session', () => {
    const { open, ask } = log();
    open();
    for (let n = 2; n < 130; n++) ask(1, n);
    expect([ask(1, 2), ask(1, 130), ask(1, 1)]).toEqual([false, true, false]);
  });

  test('if its session was the longest unused of 10,000', () => {
    const { open, ask } = log();
    for (let n = 0; n < 10_000; n++) open();
    ask(1, 1);
    open();
    expect([ask(1, 2), ask(2, 1), ask(3, 1)]).toEqual([true, false, true]);
  });
});
