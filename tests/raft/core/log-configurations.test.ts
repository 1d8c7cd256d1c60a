import { NO_MEMBERS } from '../../../raft/index.ts';
import { describe, expect, it } from 'vitest';
import { ConfigurationHistory } from '../../../raft/core/log.ts';
import { encodeConfiguration } from '../../../raft/core/configuration.ts';
import type { Configuration, Entry } from '../../../raft/types.ts';

const voters = (...ids: string[]): Configuration => ({ ...NO_MEMBERS, voters: ids });
const change = (index: number, configuration: Configuration): Entry => ({
  index,
  term: 1,
  kind: 'config',
  data: encodeConfiguration(configuration),
});
const [one, two, three] = [voters('a'), voters('a', 'b'), voters('a', 'b', 'c')];

/** One voter from the start, two from entry 5, three from entry 8. */
function changedTwice(): ConfigurationHistory {
  const history = new ConfigurationHistory(0, one);
  const noop: Entry = { index: 6, term: 1, kind: 'noop', data: new Uint8Array() };
  history.note([change(5, two), noop, change(8, three)]);
  return history;
}

describe('the configurations in the log', () => {
  it('puts the newest in force, committed or not', () => {
    const history = changedTwice();
    expect(history.newest).toEqual({ index: 8, configuration: three });
    expect([4, 5, 7, 8, 99].map((index) => history.at(index))).toEqual([one, two, two, three, three]);
  });

  it('returns to the one before when the log is truncated (hazard 27)', () => {
    const history = changedTwice();
    history.truncateFrom(9);
    expect(history.newest.configuration).toEqual(three);
    history.truncateFrom(8);
    expect(history.newest.configuration).toEqual(two);
    history.truncateFrom(1);
    expect(history.newest).toEqual({ index: 0, configuration: one });
  });

  it('keeps the one that holds at the index of a snapshot', () => {
    const history = changedTwice();
    history.compact(7);
    expect([history.at(7), history.at(8)]).toEqual([two, three]);
    expect(() => history.at(4)).toThrow('the configuration at 4 was compacted');
  });
});

it('a snapshot at the entry of a configuration drops the ones before it, and no truncation removes that one', () => {
  const history = changedTwice();
  history.compact(8);
  expect(() => history.at(7)).toThrow('was compacted');
  history.truncateFrom(8);
  expect(history.newest).toEqual({ index: 8, configuration: three });
});
