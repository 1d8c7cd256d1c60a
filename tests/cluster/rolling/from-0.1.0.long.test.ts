import { describe, expect, onTestFinished, test } from 'vitest';
import { BROKERS, Rig } from '../../chaos/rig.ts';
import { MAIN, until } from '../../support/processes/cluster.ts';
import { testPlannersBeside } from './planners.ts';
import { earlier, expectNoMoveUndone, expectShutOut, NEWEST, NODES, Upgrade } from './upgrade.ts';

const release = earlier('0.1.0');

describe.skipIf(release.isMissing)(`a rolling upgrade from ${release.title}`, () => {
  test('fails no call and loses no record, can be undone, and ends with a rise that shuts the old release out', async ({
    annotate,
  }) => {
    const old = release.main();
    const upgrade = new Upgrade(await Rig.start({}, old));
    onTestFinished(() => upgrade.stop());
    const { admin, load, rig } = upgrade;
    expect(await upgrade.cli('cluster version')).toMatch(/needs nodes of release \d/);
    expect(await upgrade.cli('broker maintenance b1 on --wait')).toContain('only nodes of release 0.2.0');
    await admin.call('broker.endMaintenance', { id: 'b1' });

    await upgrade.restartNodes(MAIN, [1]);
    expect(await upgrade.cli('cluster version hold')).toContain('cluster version 1, on hold');
    expect(await upgrade.cli('cluster version raise')).toContain('n1 runs 0.1.0, which speaks version 1');
    await expectNoMoveUndone(upgrade);
    await upgrade.restartNodes(MAIN, [0, 2]);
    await upgrade.restartBrokers(MAIN, BROKERS);
    expect(await admin.call('cluster.version')).toMatchObject({ version: 1, held: true, possible: NEWEST });

    // The old release must read a snapshot of the new one, and the entries of the other members.
    await admin.call('raft.snapshot', { member: 'n1' });
    await upgrade.restartBrokers(old, ['b1', 'b2']);
    await upgrade.restartNodes(old, NODES);
    await load.progress(1);

    await upgrade.restartNodes(MAIN, NODES);
    await upgrade.restartBrokers(MAIN, ['b1', 'b2']);
    expect(await admin.call('cluster.version')).toMatchObject({ version: 1, held: true });
    await rig.cluster.killNode(2, 'SIGTERM');
    expect(await upgrade.cli('cluster version raise')).toContain('n3 does not answer');
    await rig.cluster.startNode(2);
    await upgrade.cli('cluster version release');
    await until('the rise', async () => (await admin.call('cluster.version')).version === NEWEST);
    await annotate(await upgrade.verify());
    await expectShutOut(upgrade, old);
  }, 600_000);
});

testPlannersBeside('0.1.0', 1);
