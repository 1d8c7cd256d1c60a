import { expect, it } from 'vitest';
import {
  reviewDeparture,
  type DepartureFacts,
  type DepartureReview,
  type Leaving,
} from '../../../../src/client/worker/departure-review.ts';

const NOW_MS = 100_000;
const HAND_OVER_MS = 5_000;

const served = (savableKeys: number): Leaving => ({
  savableKeys,
  isWanted: true,
  isSaving: false,
  pendingSaves: null,
});
const draining = (keys: number): Leaving => ({ ...served(keys), isWanted: false });
const saving = (savableKeys: number, troubledKeys = 0): Leaving => ({
  ...draining(savableKeys),
  isSaving: true,
  pendingSaves: { keys: savableKeys + troubledKeys, isStuck: false },
});
const stuck = (keys: number): Leaving => ({ ...served(0), pendingSaves: { keys, isStuck: true } });

/** The shards `a`, `b` and `c` wait with 100 keys each. The shard `gone` had its turn `agoMs` ago. */
interface Scene {
  readonly gone?: Leaving;
  readonly agoMs?: number;
  readonly leftMs?: number;
  readonly msPerSave?: number | null;
  readonly isAlone?: boolean;
}

function factsOf({
  gone,
  agoMs = 0,
  leftMs = 60_000,
  msPerSave = 10,
  isAlone = false,
}: Scene): DepartureFacts {
  const later = ['a', 'b', 'c'];
  const shards = new Map(later.map((id) => [id, served(100)]));
  if (gone !== undefined) shards.set('gone', gone);
  return {
    nowMs: NOW_MS,
    endMs: NOW_MS + leftMs,
    handOverMs: HAND_OVER_MS,
    msPerSave,
    isAlone,
    shards,
    later: new Set(later),
    letGoAtMs: new Map([['gone', NOW_MS - agoMs]]),
  };
}

const turnOf = (...due: string[]): DepartureReview => ({ isLastCall: false, endsTurns: false, due });
const LAST_CALL = { isLastCall: true, endsTurns: false, due: ['a', 'b', 'c'] };
const END_OF_TURNS = { isLastCall: false, endsTurns: true, due: [] };

it.each<[string, Scene, DepartureReview]>([
  ['gives an idle store two seconds of work', {}, turnOf('a', 'b')],
  ['gives a fast store all shards', { msPerSave: 1 }, turnOf('a', 'b', 'c')],
  ['gives a slow store one shard, however long that takes', { msPerSave: 100 }, turnOf('a')],
  ['guesses 20 ms for a save until one is measured', { msPerSave: null }, turnOf('a')],

  ['waits while the store has two seconds of work', { gone: saving(200), agoMs: 5_000 }, turnOf()],
  ['goes on once it has less', { gone: saving(199), agoMs: 5_000 }, turnOf('a')],
  ['expects the saves of a shard that has just had its turn', { gone: draining(200), agoMs: 999 }, turnOf()],
  ['expects them for one second', { gone: draining(200), agoMs: 1_000 }, turnOf('a', 'b')],

  ['makes the last call a second before requests and saves need the rest', { leftMs: 9_000 }, LAST_CALL],
  ['does not make it earlier', { leftMs: 9_001 }, turnOf('a', 'b')],
  ['makes it although the store is busy', { gone: saving(500), leftMs: 14_000 }, LAST_CALL],
  ['counts stuck keys for it', { gone: stuck(100), leftMs: 10_000 }, LAST_CALL],
  ['does not base it on a guess', { msPerSave: null, leftMs: 6_001 }, turnOf('a')],
  ['bases it on a guess for stuck keys', { gone: stuck(100), msPerSave: null, leftMs: 8_000 }, LAST_CALL],

  ['keeps the turns while nine saves fail', { gone: saving(200, 9) }, turnOf()],
  ['ends them when ten fail', { gone: saving(200, 10) }, END_OF_TURNS],
  ['ends them when the nodes are away', { isAlone: true }, END_OF_TURNS],
  [
    'ends them if no save is measured and a shard only waits for its requests',
    { gone: draining(200), agoMs: 1_000, msPerSave: null },
    END_OF_TURNS,
  ],
  [
    'keeps them if that shard waits for the nodes',
    { gone: served(200), agoMs: 1_000, msPerSave: null },
    turnOf('a'),
  ],
  ['keeps them if that shard is saving', { gone: saving(200), agoMs: 1_000, msPerSave: null }, turnOf()],
  ['keeps them if that shard has left', { agoMs: 1_000, msPerSave: null }, turnOf('a')],
])('a stopping worker %s', (_, scene, review) => {
  expect(reviewDeparture(factsOf(scene))).toEqual(review);
});
