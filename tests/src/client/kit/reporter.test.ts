import { beforeEach, describe, expect, it } from 'vitest';
import type {
  BrokerAnswers,
  ShardReportMessage,
  WatchedAssignment,
} from '../../../../src/protocol/messages.ts';
import { Confirmer } from '../../../../src/client/replica/confirmer.ts';
import { LedShard } from '../../../../src/client/kit/led-shard.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { RecordStore } from '../../../../src/broker/store/record-store.ts';
import { Reporter } from '../../../../src/client/replica/reporter.ts';
import type { BrokerClient } from '../../../../src/client/index.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { assignment } from '../../../support/rows.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';

type Results = BrokerAnswers['report']['results'];
type Asked = { readonly shard: string; readonly generation: number };

/** A connection to the control plane. The test gives the responses. */
class HeldClient {
  isReady = true;
  readonly requests: {
    readonly shards: readonly Asked[];
    readonly accept: () => void;
    readonly refuse: () => void;
    readonly fail: () => void;
  }[] = [];

  report(shards: readonly Asked[]): Promise<Results> {
    return new Promise((resolve, reject) =>
      this.requests.push({
        shards,
        accept: () => resolve(shards.map(({ shard }) => ({ shard, result: 'accepted' as const }))),
        refuse: () => resolve(shards.map(({ shard }) => ({ shard, result: 'stale' as const, detail: '' }))),
        fail: () => reject(new Error('not answered')),
      }),
    );
  }

  confirm(shards: readonly Asked[]): Promise<Results> {
    return this.report(shards);
  }

  /** The shards of each request so far. */
  get asked(): string[] {
    return this.requests.map(({ shards }) => shards.map(({ shard }) => shard).join(' '));
  }

  get client(): BrokerClient {
    return this as unknown as BrokerClient;
  }
}

const rowOf = (shard: string, patch: Partial<WatchedAssignment> = {}): WatchedAssignment => ({
  ...assignment(shard, ['b1', 'b2'], { inSync: ['b1'], generation: 5, epoch: 5 }),
  resourceRevision: 1,
  ...patch,
});

describe('reports of a broker to the control plane', () => {
  let w: BrokerWorld;
  let client: HeldClient;
  let store: RecordStore;
  let led: Map<string, LedShard>;
  let reporter: Reporter;

  beforeEach(async () => {
    w = new BrokerWorld({});
    client = new HeldClient();
    led = new Map();
    const process = w.process('b1');
    reporter = new Reporter(client.client, process.clock, led);
    const disk = w.disk('b1').diskOf(process);
    store = await w.outcome(
      RecordStore.open(await w.outcome(disk.openStore('records', { createIfMissing: true }))),
    );
  });

  async function lead(shard: string, patch: Partial<WatchedAssignment> = {}): Promise<LedShard> {
    const one = new LedShard({
      self: 'b1',
      row: rowOf(shard, patch),
      log: await w.outcome(logsOf(store).openShard(shard, 1)),
      clock: w.process('b1').clock,
      reads: new SyncTimes(w.process('b1').clock),
      copyRate: 1_000,
      onChange: () => reporter.changed(shard),
      onFailure: (error) => w.world.fail(error as Error),
    });
    led.set(shard, one);
    return one;
  }

  const follow = (one: LedShard): void =>
    one.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send: () => {} });

  it('a change of one shard is reported while the report of another has no response', async () => {
    const [first, second] = [await lead('s/0'), await lead('s/1')];
    follow(first);
    await w.advance(10);
    follow(second);
    await w.advance(10);
    expect(client.asked).toEqual(['s/0', 's/1']);
  });

  it('the next heartbeat repeats a failed report, and nothing repeats it before', async () => {
    follow(await lead('s/0'));
    await w.advance(10);
    reporter.beat(false);
    await w.advance(10);
    client.requests[0]?.fail();
    await w.advance(10);
    const changes = () =>
      client.requests.flatMap(({ shards }) => (shards as ShardReportMessage[]).filter((one) => one.inSync));
    expect(changes()).toHaveLength(1);
    reporter.beat(false);
    await w.advance(10);
    expect(changes()).toHaveLength(2);
  });

  it('no change is prepared while the broker is not connected', async () => {
    const one = await lead('s/0');
    client.isReady = false;
    follow(one);
    await w.advance(10);
    expect(client.requests).toEqual([]);
    // No report was prepared, so the leader does not wait for the copy.
    expect(one.change()).not.toBeNull();
  });

  it('each heartbeat checks every led shard, because a silent copy causes no event', async () => {
    const one = await lead('s/0', { inSync: ['b1', 'b2'] });
    void one.append([Buffer.from('a')]).catch(() => {});
    await w.advance(10_100);
    expect(client.requests).toEqual([]);
    reporter.beat(false);
    await w.advance(10);
    expect(client.requests[0]?.shards).toMatchObject([{ shard: 's/0', inSync: ['b1'] }]);
  });

  it('the leader keeps waiting for a copy if the report that removes it is refused', async () => {
    const one = await lead('s/0', { inSync: ['b1', 'b2'] });
    const append = one.append([Buffer.from('a')]);
    await w.advance(10_100);
    reporter.beat(false);
    await w.advance(10);
    client.requests[0]?.refuse();
    await w.advance(10);
    expect(one.acknowledged).toBe(0);
    reporter.beat(false);
    await w.advance(10);
    client.requests[1]?.accept();
    expect(await w.outcome(append)).toBe(0);
  });

  it('a new Raft leader gets the offsets of every shard, again if there was no response', async () => {
    await lead('s/0', { inSync: ['b1', 'b2'] });
    await lead('s/1', { inSync: ['b1', 'b2'] });
    reporter.beat(true);
    await w.advance(10);
    client.requests[0]?.fail();
    await w.advance(10);
    reporter.beat(false);
    await w.advance(10);
    client.requests[1]?.accept();
    await w.advance(10);
    reporter.beat(false);
    await w.advance(10);
    expect(client.asked).toEqual(['s/0 s/1', 's/0 s/1']);
  });

  it('each heartbeat reports the offsets of shards with a copy out of sync, and of no others', async () => {
    await lead('s/0');
    await lead('s/1', { inSync: ['b1', 'b2'] });
    for (let beats = 0; beats < 2; beats++) {
      reporter.beat(false);
      reporter.changed('s/9');
      await w.advance(10);
    }
    expect(client.asked).toEqual(['s/0', 's/0']);
  });

  it('the result for offsets alone is not taken for that of a change under way', async () => {
    const one = await lead('s/0');
    follow(one);
    await w.advance(10);
    reporter.beat(false);
    await w.advance(10);
    client.requests[1]?.accept();
    await w.advance(10);
    expect(one.offsets().generation).toBe(5);
    client.requests[0]?.accept();
    await w.advance(10);
    expect(one.offsets().generation).toBe(6);
  });

  it('the late result of a confirmation does not repeat that of a newer generation', async () => {
    const confirmer = new Confirmer(client.client, w.process('b1').clock, led);
    const one = await lead('s/0', { state: 'assigning' });
    for (const generation of [6, 7]) {
      one.update(rowOf('s/0', { state: 'assigning', generation }));
      confirmer.opened('s/0');
      await w.advance(10);
    }
    client.requests[0]?.refuse();
    await w.advance(10);
    confirmer.beat();
    await w.advance(10);
    expect(client.requests).toHaveLength(2);
  });

  it('only a limited number of requests are under way, and later changes share the next one', async () => {
    for (let i = 0; i < 12; i++) {
      follow(await lead(`s/${i}`));
      await w.advance(10);
    }
    expect(client.asked).toEqual(Array.from({ length: 8 }, (_, i) => `s/${i}`));
    client.requests[3]?.accept();
    await w.advance(10);
    expect(client.asked.slice(8)).toEqual(['s/8 s/9 s/10 s/11']);
  });

  it('a shard is confirmed while another confirmation has no response, and each generation once at a time', async () => {
    const confirmer = new Confirmer(client.client, w.process('b1').clock, led);
    const first = await lead('s/0', { state: 'assigning' });
    confirmer.opened('s/0');
    await w.advance(10);
    await lead('s/1', { state: 'assigning' });
    confirmer.opened('s/1');
    await w.advance(10);
    confirmer.beat();
    await w.advance(10);
    expect(client.asked).toEqual(['s/0', 's/1']);
    first.update(rowOf('s/0', { state: 'assigning', generation: 6 }));
    confirmer.opened('s/0');
    await w.advance(10);
    expect(client.requests[2]?.shards).toEqual([{ shard: 's/0', generation: 6 }]);
    for (const { fail } of client.requests) fail();
    await w.advance(10);
    confirmer.beat();
    await w.advance(10);
    expect(client.asked.slice(3)).toEqual(['s/0 s/1']);
  });
});
