// Follows "From an older release" of docs/guides/upgrade.md.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ERRORS } from '../../../src/errors.ts';
import { BROKERS, Rig } from '../../chaos/rig.ts';
import { MAIN, until } from '../../support/processes/cluster.ts';
import { earlier, NEWEST, Upgrade } from './upgrade.ts';

const release = earlier('0.11.0');
const NODES = [0, 1, 2];

test.skipIf(release.isMissing)(
  `a node refuses members of ${release.title} and their hold, and starts on their data once all have stopped`,
  async () => {
    const old = release.main();
    const upgrade = new Upgrade(await Rig.start({}, old));
    onTestFinished(() => upgrade.stop());
    const { rig, load } = upgrade;
    const { cluster } = rig;
    const dataDirOf = (node: number): string => {
      const words = cluster.serveArguments(node);
      return words[words.indexOf('--data-dir') + 1]!;
    };

    await cluster.killNode(2, 'SIGTERM');
    cluster.main = MAIN;
    const alone = cluster.run(cluster.serveArguments(2));
    await until('the refusal', async () =>
      alone.stderr.includes('stop all nodes, then start the new release'),
    );
    await load.progress(1);
    await alone.kill('SIGTERM');
    cluster.main = old;
    await cluster.startNode(2);
    await cluster.sameHash();

    expect(await upgrade.cli('cluster version hold')).toContain('cluster version 9, on hold');
    await upgrade.verify();
    for (const id of BROKERS) await rig.broker(id).kill('SIGTERM');
    for (const node of NODES) await cluster.killNode(node, 'SIGTERM');
    cluster.main = MAIN;
    const held = cluster.run(cluster.serveArguments(0));
    expect((await held.exited).code).toBe(ERRORS.upgrade_required.exit);
    expect(held.stderr).toContain('delete version-hold.json');

    for (const node of NODES) rmSync(join(dataDirOf(node), 'version-hold.json'));
    await Promise.all(NODES.map((node) => cluster.startNode(node)));
    await until('the rise', async () => (await upgrade.admin.call('cluster.version')).version === NEWEST);
    await Promise.all(BROKERS.map((id) => rig.startBroker(id)));
    await rig.inSync();
    await upgrade.verify();
  },
  600_000,
);
