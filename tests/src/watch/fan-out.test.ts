import { describe, expect, it } from 'vitest';
import { brokerCodec, JSON_SUBPROTOCOL, type BrokerPush } from '../../../src/protocol/index.ts';
import type { BrokerRow, Change } from '../../../src/state/index.ts';
import {
  ChangeRing,
  FanOut,
  filterChanges,
  type Selection,
  type WatchFilter,
} from '../../../src/watch/index.ts';
import { SharedPushes } from '../../../src/wire/broker/shared-pushes.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { assignmentRow, broker } from '../../support/rows.ts';

const moved = (shard: string, from: string, to: string): Change => ({
  kind: 'assignment',
  assignment: assignmentRow(shard, [to], { generation: 2 }),
  previous: assignmentRow(shard, [from]),
});
const joined = (id: string): Change => ({
  kind: 'broker',
  broker: broker(id) as BrokerRow,
  previous: undefined,
});

function watching(filters: readonly WatchFilter[]) {
  const [ring, clock] = [new ChangeRing(), new VirtualClock()];
  const fanOut = new FanOut(ring, clock);
  const got = filters.map((filter) => {
    const selections: Selection[] = [];
    fanOut.subscribe({ filter, afterRevision: 0, onChanges: (each) => selections.push(each), onLost() {} });
    return selections;
  });
  return { ring, got };
}

describe('the fan-out', () => {
  it('gives each watcher what its filter selects', () => {
    const filters = [undefined, 'b1', 'b2'].flatMap((id) =>
      [undefined, 'all' as const, new Set(['stream:a']), new Set<string>()].flatMap((resources) =>
        [true, false].map((otherBrokers) => ({
          ...(id && { broker: id }),
          ...(resources && { resources }),
          otherBrokers,
        })),
      ),
    );
    const changes: Change[] = [
      ...[moved('stream:a/0', 'b1', 'b2'), moved('stream:b/0', 'b2', 'b3'), joined('b1'), joined('b4')],
      { kind: 'removed', shard: 'stream:a/1', previous: assignmentRow('stream:a/1', ['b1']) },
      { kind: 'resourceRemoved', resource: 'stream:a' },
      { kind: 'brokerRemoved', id: 'b2' },
    ];
    const { ring, got } = watching(filters);
    ring.push({ revision: 1, changes });
    expect(got.map((each) => each.flatMap((selection) => selection.changes))).toEqual(
      filters.map((filter) => filterChanges(changes, filter)),
    );
  });

  it('does not look at the filters of workers that a revision does not concern', () => {
    let looks = 0;
    const filters = Array.from({ length: 1_000 }, (_, n) => ({
      otherBrokers: false,
      get broker() {
        looks++;
        return `w${n}`;
      },
    }));
    const { ring, got } = watching(filters);
    looks = 0;
    ring.push({ revision: 1, changes: [moved('stream:a/0', 'w1', 'w2'), joined('w3')] });
    expect(got.flat()).toHaveLength(3);
    expect(looks).toBeLessThan(20);
  });

  it('lets watchers that get the same changes share one frame', () => {
    const router = (): WatchFilter => ({ resources: new Set(['stream:a']) });
    const { ring, got } = watching([router(), router(), { broker: 'b1' }, { broker: 'b2' }]);
    ring.push({ revision: 1, changes: [joined('b3')] });
    const shared = new SharedPushes();
    const json = brokerCodec(JSON_SUBPROTOCOL);
    let encodings = 0;
    const codec = { ...json, encode: (message: object) => (encodings++, json.encode(message)) };
    for (const selection of got.flat()) {
      const build = (): BrokerPush => ({ type: 'watch.changes', watchId: 1, revision: 1, changes: [] });
      shared.frame(shared.message(selection, 1, {}, build), codec);
    }
    expect([got.flat().length, encodings]).toEqual([4, 1]);
  });
});
