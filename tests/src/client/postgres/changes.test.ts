import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../../sim/world/random.ts';
import { postgresStore } from '../../../../src/client/postgres/index.ts';
import { UnkindDatabase } from '../../../support/fakes/unkind-database.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const range = (count) => [...Array(count).keys()];
const NOT_STORED = new Set(['thrown', 'conflict', 'overloaded', 'unavailable']);

/** A store on an unkind database. Each change adds its number to a list, and remembers how it has ended. */
async function start(seed) {
  const clock = new VirtualClock({ thorough: true });
  const random = new SimRandom(seed, 'store');
  const database = new UnkindDatabase(clock, random);
  const store = postgresStore(database, {
    clock,
    groupCommit: true,
    waitMs: 600_000,
    empty: () => ({ items: [] }),
  });
  const owned = { resource: 'carts', shard: 0, epoch: 1, sure: true, signal: new AbortController().signal };
  const state = store.onActivate(owned);
  const changes = [];
  const told = [];
  function change(key, kind = 'adds', during = () => {}) {
    const call = { id: changes.length, key, kind, runs: 0, outcome: null };
    changes.push(call);
    const edit = (cart, { afterStore, delete: remove }) => {
      call.runs++;
      during();
      if (kind === 'throws') throw Object.assign(new Error('no'), { code: 'thrown' });
      afterStore(() => told.push(call));
      if (kind === 'deletes') remove();
      else cart.items.push(call.id);
      return cart.items;
    };
    const slowly = (...all) =>
      new Promise((resolve) => clock.setTimeout(resolve, 3)).then(() => edit(...all));
    state.change(key, kind === 'slow' ? slowly : edit).then(
      (items) => Object.assign(call, { outcome: 'stored', items }),
      (error) => (call.outcome = NOT_STORED.has(error.code) ? error.code : 'perhaps'),
    );
    return call;
  }
  async function untilAnswered() {
    for (let ms = 0; changes.some(({ outcome }) => outcome === null); ms += 200) {
      if (ms > 600_000) throw new Error('some change has no answer');
      await clock.advance(200);
    }
  }
  const itemsOf = (key) => JSON.parse(database.rows.get(key)?.json ?? '{"items":[]}').items;
  return { clock, random, database, changes, told, change, untilAnswered, itemsOf };
}

describe('the changes of a store on an unkind database', () => {
  it.each(range(24))('keep their promises, in seed %i', async (seed) => {
    const { clock, random, database, changes, told, change, untilAnswered, itemsOf } = await start(seed);
    const chance = () => random.pick([0, 0.1, 0.4]);
    // The reference says what a repeating pool may cause beside other writers, so a run has one or the other.
    const hasOthers = seed % 3 === 0;
    database.faults = {
      refuses: chance(),
      late: chance() / 2,
      loses: chance() / 2,
      repeats: hasOthers ? 0 : 0.3,
    };
    /** For each key, the lists that its row has had, each up to its deletion. */
    const lives = new Map();
    database.onWrite = (key, row) => {
      const all = lives.get(key) ?? [[]];
      if (row === undefined) all.push([]);
      else all[all.length - 1] = JSON.parse(row.json).items;
      lives.set(key, all);
    };
    const keys = ['a', 'b', 'gone'];
    for (let round = 0; round < 12; round++) {
      const key = random.pick(keys);
      // A deletion that shares a write hides the changes before it, so it comes alone.
      if (key === 'gone') {
        change(key);
        await untilAnswered();
        change(key, 'deletes');
        await untilAnswered();
      } else
        for (const _ of range(random.pick([1, 3, 40])))
          change(key, random.pick(['adds', 'adds', 'slow', 'throws']));
      await clock.advance(random.pick([0, 5, 300]));
      if (hasOthers && key !== 'gone' && random.chance(0.5))
        database.put(key, { items: [...itemsOf(key), -round - 1] });
      if (random.chance(0.2)) {
        database.locked.add(key);
        clock.setTimeout(() => database.locked.delete(key), 700);
      }
    }
    await untilAnswered();
    await clock.advance(3_000);

    const stored = [...itemsOf('a'), ...itemsOf('b'), ...(lives.get('gone') ?? []).flat()];
    expect(new Set(stored).size, 'no change is stored twice').toBe(stored.length);
    for (const { id, key, kind, outcome, items } of changes) {
      if (kind === 'deletes') {
        if (outcome === 'stored' && items.length > 0)
          expect(lives.get(key), 'a deletion has seen the last list').toContainEqual(items);
        continue;
      }
      if (outcome !== 'perhaps')
        expect(stored.includes(id), `${id} is ${outcome}`).toBe(outcome === 'stored');
      if (outcome === 'stored' && key !== 'gone')
        expect(itemsOf(key).slice(0, items.length), 'a result is a stored state').toEqual(items);
    }
    for (const key of ['a', 'b']) {
      const acknowledged = changes
        .filter((call) => call.key === key && call.outcome === 'stored')
        .map(({ id }) => id);
      expect(
        itemsOf(key).filter((id) => acknowledged.includes(id)),
        'the order of arrival',
      ).toEqual(acknowledged);
      expect(
        told.filter((call) => call.key === key).map(({ id }) => id),
        'afterStore',
      ).toEqual(acknowledged);
    }
    expect(
      changes.reduce((sum, { runs }) => sum + runs, 0),
      'edits run',
    ).toBeLessThanOrEqual(4 * changes.length);
  });

  it.each([1, 0.5])('run a few edits each, if %d of the writes are refused', async (refuses) => {
    const { database, changes, change, untilAnswered } = await start(1);
    database.put('a', { items: [] });
    database.faults = { refuses };
    for (const _ of range(150)) change('a');
    await untilAnswered();
    expect(changes.reduce((sum, { runs }) => sum + runs, 0)).toBeLessThanOrEqual(4 * changes.length);
  });

  it('delete once, and return what they have deleted, if every statement is repeated', async () => {
    const { database, change, untilAnswered } = await start(1);
    database.faults = { repeats: 1 };
    change('a');
    await untilAnswered();
    const deletion = change('a', 'deletes');
    await untilAnswered();
    expect(deletion).toMatchObject({ outcome: 'stored', runs: 1, items: [0] });
  });

  it('notice that another program has deleted the row before they delete it', async () => {
    const { database, change, untilAnswered } = await start(1);
    change('a');
    await untilAnswered();
    database.rows.delete('a');
    const deletion = change('a', 'deletes');
    await untilAnswered();
    expect(deletion).toMatchObject({ outcome: 'stored', runs: 2, items: [] });
  });

  it('hold a limited size of documents, however many wait for a locked row', async () => {
    const { clock, database, changes, change, untilAnswered } = await start(1);
    database.put('a', { items: [], padding: 'x'.repeat(2 ** 20) });
    database.locked.add('a');
    for (const _ of range(30)) change('a');
    await clock.advance(5_000);
    expect(changes.filter(({ runs }) => runs > 0)).toHaveLength(8);
    database.locked.clear();
    await untilAnswered();
    expect(changes.map(({ outcome, runs }) => `${outcome} ${runs}`)).toEqual(Array(30).fill('stored 1'));
  });

  it.each([1, 40])('give the event loop a turn after a few ms of edits, on %i keys', async (keys) => {
    const { clock, database, change, untilAnswered } = await start(1);
    for (const key of range(keys)) database.put(`k${key}`, { items: [] });
    const edits = { inTurn: 0, most: 0 };
    const takeTwoMs = () => {
      if (edits.inTurn++ === 0) setImmediate(() => (edits.inTurn = 0));
      edits.most = Math.max(edits.most, edits.inTurn);
      clock.jump(2);
    };
    for (const n of range(40)) change(`k${n % keys}`, 'adds', takeTwoMs);
    await untilAnswered();
    expect(edits.most).toBeLessThanOrEqual(6);
  });

  it('leave the pool to other keys while many rows are locked', async () => {
    const { clock, database, changes, change, untilAnswered } = await start(1);
    for (const key of range(12).map(String)) {
      database.put(key, { items: [] });
      database.locked.add(key);
      change(key);
    }
    await clock.advance(3_000);
    database.locked.delete('11');
    await clock.advance(2_000);
    expect([database.lockWaits.most, changes[11].outcome]).toEqual([2, 'stored']);
    database.locked.clear();
    await untilAnswered();
    expect(new Set(changes.map(({ outcome }) => outcome))).toEqual(new Set(['stored']));
  });
});

describe('a locked row', () => {
  it("does not make another program's delete count as the store's own", async () => {
    const { clock, database, change, untilAnswered } = await start(1);
    database.put('a', { items: [-1] });
    database.locked.add('a');
    const call = change('a', 'deletes');
    await clock.advance(2_000);
    database.rows.delete('a');
    database.locked.delete('a');
    await untilAnswered();
    expect(call).toMatchObject({ outcome: 'stored', items: [] });
  });

  it('does not make a change count as not stored, since the lock may be that of its first attempt', async () => {
    const { clock, database, change } = await start(1);
    const calls = ['a', 'b', 'c'].map(
      (key) => (database.put(key, { items: [] }), database.locked.add(key), change(key)),
    );
    for (const _ of range(620)) await clock.advance(1_000);
    expect(calls.map(({ outcome }) => outcome).filter(Boolean)).toEqual(['perhaps']);
  });
});
