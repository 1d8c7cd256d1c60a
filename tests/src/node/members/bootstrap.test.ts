import { describe, expect, it } from 'vitest';
import type { Clock, RaftStorage } from '../../../../raft/index.ts';
import type { ServerLife } from '../../../support/worlds/server-life.ts';
import { ServerWorld } from '../../../support/worlds/server-world.ts';

const GROUP = 'data/group.json';

async function groupOf(
  w: ServerWorld,
  id: string,
): Promise<{ members: { id: string; directoryId: string }[] } | null> {
  const bytes = await w.outcome(w.disk(id).diskOf(w.process(id)).readFile(GROUP));
  return bytes === null ? null : JSON.parse(Buffer.from(bytes).toString('utf8'));
}

describe('forming a group', () => {
  it('waits for every member of --members, a majority of empty ones is not enough', async () => {
    const w = new ServerWorld();
    const [n1, n2] = [w.begin('n1'), w.begin('n2')];
    await w.advance(30_000);
    expect([n1.node, n2.node, n1.refused, n2.refused]).toEqual([null, null, null, null]);
    expect(await groupOf(w, 'n1')).toBeNull();
    // Each reason once.
    const waits = n1.logged.filter((line) => line.startsWith('waiting for n3:'));
    expect(waits.length).toBeGreaterThan(0);
    expect(new Set(waits).size).toBe(waits.length);
    const n3 = w.begin('n3');
    await w.until('a leader', () => w.leader([n1, n2, n3]) !== undefined);
    const groups = [await groupOf(w, 'n1'), await groupOf(w, 'n2'), await groupOf(w, 'n3')];
    expect(groups[0]?.members.map(({ id }) => id)).toEqual(['n1', 'n2', 'n3']);
    expect(new Set(groups[0]?.members.map(({ directoryId }) => directoryId)).size).toBe(3);
    expect(groups[1]).toEqual(groups[0]);
    expect(groups[2]).toEqual(groups[0]);
  });

  it('goes on where a member was killed between its identity and the group', async () => {
    const w = new ServerWorld();
    const early = w.begin('n1');
    await w.advance(5_000);
    w.kill(early);
    const lives = await w.quorum();
    expect(lives.map(({ refused }) => refused)).toEqual([null, null, null]);
  });

  it('lets a member in that was killed when the others had the group and it did not', async () => {
    const w = new ServerWorld();
    const [n1, n2, n3] = [w.begin('n1'), w.begin('n2'), w.begin('n3')];
    let founded = false;
    const look = (): void => void groupFile(w, 'n1').then((there) => (founded ||= there));
    await w.until('the first group file', () => (look(), founded));
    for (const life of [n2, n3]) w.kill(life);
    await w.advance(1_000);
    const again = [n1, w.begin('n2'), w.begin('n3')];
    await w.until('a leader', () => w.leader(again) !== undefined);
    expect(again.map(({ refused }) => refused)).toEqual([null, null, null]);
  });

  it('hazard 30: an empty majority waits while the last member still reads its log', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    for (const life of lives) w.kill(life);
    for (const id of ['n1', 'n2']) w.disk(id).wipe();
    const empty = [w.begin('n1'), w.begin('n2')];
    await w.advance(5_000);
    const n3: ServerLife = w.begin('n3', {}, undefined, {
      storage: (storage) => slowToLoad(storage, n3.process.clock, 5_000),
      transport: (transport) => transport,
      stateMachine: (machine) => machine,
    });
    await w.until('n3', () => n3.node !== null);
    await w.advance(10_000);
    expect(empty.map(({ node }) => node)).toEqual([null, null]);
    expect(await groupOf(w, 'n1')).toBeNull();
    expect(empty[0]?.logged.join('\n')).toContain('n1 and n2 have lost their data directories');
  });

  it('keeps the group over restarts, whatever --members and the flag say', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const before = await groupOf(w, 'n1');
    for (const life of lives) w.kill(life);
    const again = ['n1', 'n2', 'n3'].map((id) => w.begin(id, { initialClusterState: 'existing' }, [id]));
    await w.until('a leader', () => w.leader(again) !== undefined);
    expect(await groupOf(w, 'n1')).toEqual(before);
  });

  it.each([
    ['is not valid JSON', '{"version"'],
    ['holds no group', '{"version":1,"members":[]}'],
  ])('a group file that %s stops the node', async (_what, text) => {
    const w = new ServerWorld();
    const [n1] = await w.quorum();
    w.kill(n1);
    await w.outcome(w.disk('n1').diskOf(w.process('n1')).replaceFile(GROUP, Buffer.from(text)));
    const again = w.begin('n1');
    await w.until('the refusal', () => again.refused !== null);
    expect(again.refused).toMatchObject({ code: 'corrupt' });
  });
});

/** A storage whose log takes this long to read. */
function slowToLoad(storage: RaftStorage, clock: Clock, delayMs: number): RaftStorage {
  const load = storage.load.bind(storage);
  storage.load = async () => {
    await new Promise<void>((resolve) => void clock.setTimeout(resolve, delayMs));
    return load();
  };
  return storage;
}

async function groupFile(w: ServerWorld, id: string): Promise<boolean> {
  return w.disk(id).image().files.has(GROUP);
}
