import { beforeEach, describe, expect, it } from 'vitest';
import { IdentityFile } from '../../../../src/broker/store/identity.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { identityIn } from './identity-in.ts';

describe("the identity of a broker's store", () => {
  let w: BrokerWorld;
  beforeEach(() => {
    w = new BrokerWorld({});
  });
  const disk = () => w.disk('b1').diskOf(w.process('b1'));
  const open = () => {
    const owner = { random: w.process('b1').random, clusterId: 'test', id: 'b1' };
    return w.outcome(
      IdentityFile.open(disk(), 'broker.json', owner).then((file) => identityIn(file, owner.random)),
    );
  };

  it('counts every registration before it is sent, and keeps the count over a power cut', async () => {
    const first = await open();
    expect(await w.outcome(first.count(0))).toEqual({ storeId: first.storeId, starts: 1 });
    expect(await w.outcome(first.count(0))).toMatchObject({ starts: 2 });
    w.disk('b1').settle(true);
    const again = await open();
    expect(await w.outcome(again.count(0))).toEqual({ storeId: first.storeId, starts: 3 });
  });

  it('keeps the format of 0.1.0, so that the broker can go back to that release', async () => {
    const stored = { formatVersion: 1, clusterId: 'test', broker: 'b1', storeId: 's', starts: 4 };
    await w.outcome(disk().replaceFile('broker.json', Buffer.from(JSON.stringify(stored))));
    await w.outcome((await open()).count(0));
    const saved = await w.outcome(disk().readFile('broker.json'));
    expect(JSON.parse(Buffer.from(saved).toString())).toEqual({ ...stored, starts: 5 });
  });

  it('uses the number of a refused registration again, so a twin that keeps being refused gets no higher count', async () => {
    const identity = await open();
    await w.outcome(identity.count(0));
    for (let i = 0; i < 3; i++) {
      await w.outcome(identity.takeBack());
      expect(await w.outcome(identity.count(0))).toMatchObject({ starts: 1 });
    }
  });

  it('starts to count from the beginning after it takes a new store id', async () => {
    const identity = await open();
    const { storeId } = identity;
    await w.outcome(identity.count(0));
    await w.outcome(identity.renew());
    expect(identity.storeId).not.toBe(storeId);
    const again = await open();
    expect(await w.outcome(again.count(0))).toEqual({ storeId: identity.storeId, starts: 1 });
  });

  it('takes a new store id only if the cluster has seen a higher count than its own', async () => {
    const identity = await open();
    const { storeId } = await w.outcome(identity.count(0));
    expect(await w.outcome(identity.count(1))).toEqual({ storeId, starts: 2 });
    expect(await w.outcome(identity.count(3))).toEqual({ storeId: identity.storeId, starts: 1 });
    expect(identity.storeId).not.toBe(storeId);
  });

  it('keeps its lineage through a new store id and a restart, and tells of each new id', async () => {
    const identity = await open();
    let renewals = 0;
    identity.onRenewal = () => void renewals++;
    expect(identity.lineage).toBeNull();
    await w.outcome(Promise.all([identity.join(0), identity.renew()]));
    await w.outcome(identity.count(1));
    expect([(await open()).lineage, renewals]).toEqual([0, 2]);
  });

  it('has its id on disk before it is used', async () => {
    const { storeId } = await open();
    expect((await open()).storeId).toBe(storeId);
  });

  it.each([
    { starts: -1 },
    { starts: 1.5 },
    { starts: 'x' },
    { starts: undefined },
    { formatVersion: 'x' },
    { storeId: 7 },
  ])('refuses a file with %j', async (over) => {
    await open();
    const raw = disk();
    const known = JSON.parse(
      Buffer.from((await w.outcome(raw.readFile('broker.json'))) ?? []).toString(),
    ) as object;
    await w.outcome(raw.replaceFile('broker.json', Buffer.from(JSON.stringify({ ...known, ...over }))));
    await expect(open()).rejects.toMatchObject({ code: 'corrupt' });
  });
});
