import { describe, expect, it } from 'vitest';
import { parseEvents } from '../../../../src/cluster-file/index.ts';
import { EvenkeelError } from '../../../../src/errors.ts';

const parse = (events: unknown) => parseEvents(JSON.stringify(events), 'e.json');

function problem(events: unknown): string {
  try {
    parse(events);
  } catch (error) {
    if (error instanceof EvenkeelError) return `${error.code} ${error.message}`;
    throw error;
  }
  return 'accepted';
}

describe('parseEvents', () => {
  it('reads every kind of event', () => {
    const events = parse([
      { join: { id: 'b4', weight: 2 } },
      { drain: 'b2' },
      { undrain: 'b2' },
      { down: 'b1' },
      { up: 'b1', afterMs: 1000 },
      { remove: 'b1' },
      { create: { name: 'x', shards: 2 } },
      { delete: 'cache:x' },
      { setBroker: { id: 'a2', maxShards: 4 } },
      { setResource: { name: 'x', shards: 24 } },
      { setPolicy: { zonePolicy: 'zone' } },
      { move: { shard: 'stream:x/0', to: 'b3' } },
      { cancel: 'stream:x/0' },
      { inSync: { shard: 'stream:x/*', inSync: ['b1'] } },
    ]);
    expect(events.map(({ action }) => action)).toMatchObject([
      { type: 'join', broker: { id: 'b4', weight: 2, lifecycle: 'live', maxShards: null } },
      { type: 'drain', broker: 'b2' },
      { type: 'undrain', broker: 'b2' },
      { type: 'down', broker: 'b1' },
      { type: 'up', broker: 'b1' },
      { type: 'remove', broker: 'b1' },
      {
        type: 'create',
        resource: { kind: 'stream', name: 'x', shards: 2, replicationFactor: 3, minInSync: 2, durable: true },
      },
      { type: 'delete', resource: 'cache:x' },
      { type: 'setBroker', id: 'a2', patch: { maxShards: 4 } },
      { type: 'setResource', resource: 'stream:x', patch: { shards: 24 } },
      { type: 'setPolicy', patch: { zonePolicy: 'zone' } },
      { type: 'move', shard: 'stream:x/0', to: 'b3', role: 'leader', from: null },
      { type: 'cancel', shard: 'stream:x/0' },
      { type: 'inSync', shard: 'stream:x/*', inSync: ['b1'] },
    ]);
    expect(events.map(({ afterMs }) => afterMs).filter((ms) => ms !== null)).toEqual([1000]);
    expect(events[4]?.source).toEqual({ up: 'b1', afterMs: 1000 });
  });

  it('changes only the given settings', () => {
    const [event] = parse([{ setBroker: { id: 'a2', zone: null } }]);
    expect(event?.action).toEqual({ type: 'setBroker', id: 'a2', patch: { zone: null } });
  });

  it.each<[string, unknown, RegExp]>([
    ['an object instead of a list', { drain: 'b1' }, /must be a list, not keys with values/],
    ['an id instead of a broker', [{ join: 'b4' }], /join: must be keys with values, not "b4"/],
    ['a list instead of an id', [{ down: ['b1', 'b2'] }], /down: must be text, not a list/],
    ['a string instead of an event', ['drain'], /e\.json: \[0\]/],
    ['no event', [{ afterMs: 5 }], /e\.json\[0\]: has no event/],
    [
      'an unknown event',
      [{ drain: 'b1' }, { explode: 'b1' }],
      /e\.json\[1\]: "explode" is not a known event: write one of join/,
    ],
    ['a name that every object inherits', [{ constructor: 'b1' }], /"constructor" is not a known event/],
    ['two events in one', [{ drain: 'b1', down: 'b2' }], /e\.json\[0\]: has both drain and "down"/],
    ['a broker that is a number', [{ drain: 7 }], /e\.json\[0\]\.drain: must be text/],
    ['a negative delay', [{ up: 'b1', afterMs: -1 }], /e\.json\[0\]: afterMs/],
    ['an unknown key of a broker', [{ join: { id: 'b4', caps: 1 } }], /join: "caps" is not a known key/],
    ['a broker with a bad id', [{ join: { id: 'b 4' } }], /join: broker id "b 4"/],
    ['a resource of no shards', [{ create: { name: 'x', shards: 0 } }], /create: resource x: 0 shards/],
    ['a delete without a name', [{ delete: 'stream:' }], /"stream:" is not a resource/],
    [
      'an unknown setting of a broker',
      [{ setBroker: { id: 'a', lifecycle: 'down' } }],
      /setBroker: "lifecycle"/,
    ],
    ['a weight above its limit', [{ setBroker: { id: 'a', weight: 1001 } }], /weight 1001 must be/],
    [
      'a setting that cannot change',
      [{ setResource: { name: 'x', durable: false } }],
      /setResource: "durable"/,
    ],
    [
      'a replication factor above its limit',
      [{ setResource: { name: 'x', replicationFactor: 17 } }],
      /replicationFactor 17/,
    ],
    ['an unknown policy', [{ setPolicy: { pace: 1 } }], /setPolicy: "pace"/],
    ['a policy outside its limits', [{ setPolicy: { maxConcurrentMoves: 0 } }], /maxConcurrentMoves 0/],
    [
      'a move of a resource instead of a shard',
      [{ move: { shard: 'stream:x', to: 'b1' } }],
      /move: "stream:x" is not a shard/,
    ],
    ['a move without a destination', [{ move: { shard: 'stream:x/0' } }], /move: to: is missing/],
    ['an inSync event without a list', [{ inSync: { shard: 'stream:x/0' } }], /inSync: inSync: is missing/],
    ['a copy twice', [{ inSync: { shard: 'stream:x/0', inSync: ['b1', 'b1'] } }], /listed twice/],
  ])('refuses %s and says where', (_what, events, message) => {
    expect(problem(events)).toMatch(/^(invalid_argument|limit_exceeded) e\.json/);
    expect(problem(events)).toMatch(message);
  });

  it('refuses text that is not valid JSON', () => {
    expect(() => parseEvents('[', 'e.json')).toThrow(/e\.json is not JSON/);
  });
});
