import { describe, expect, it } from 'vitest';
import type { Change } from '../../../src/state/index.ts';
import { Replay } from '../../../src/watch/index.ts';

/** Begins a turn, and returns how many old revisions of this size it admits. */
function turn(replay: Replay, changes = 1): number {
  const set = { revision: 1, changes: new Array<Change>(changes) };
  replay.beginTurn();
  let admitted = 0;
  while (admitted < 1_000 && replay.admits(set)) admitted++;
  return admitted;
}

describe('the backlog of a watch', () => {
  it.each([
    [1, 64],
    [16, 64],
    [17, 32],
    [5_000, 1],
  ])('with %d changes in each revision is sent %d revisions in every turn', (changes, revisions) => {
    const replay = new Replay({ revision: 500 });
    expect([turn(replay, changes), turn(replay, changes)]).toEqual([revisions, revisions]);
  });

  it('does not delay the newest revision', () => {
    const replay = new Replay({ revision: 500 });
    turn(replay);
    expect([499, 500].map((revision) => replay.admits({ revision, changes: [] }))).toEqual([false, true]);
  });

  it('gains on the revisions that came during a pause, and only on those', () => {
    const feed = { revision: 500 };
    const replay = new Replay(feed);
    turn(replay);
    feed.revision += 10;
    expect(turn(replay)).toBe(74);
    replay.beginTurn();
    feed.revision += 10;
    expect(turn(replay)).toBe(64);
  });
});
