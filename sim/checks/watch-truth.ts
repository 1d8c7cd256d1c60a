import { AdminClient } from '../../src/client/index.ts';
import { shardIdOf, type AssignmentRow } from '../../src/state/index.ts';
import type { VirtualCluster } from '../cluster.ts';
import { PORT } from '../targets/server-broker.ts';
import type { PlacementView } from '../targets/target.ts';
import { RecordClient } from '../workload/record-client.ts';
import type { Service } from '../workload/service.ts';
import { SimProcess } from '../world/world.ts';
import { askStatements } from './statements.ts';
import { TruthChecks, type Statements } from './truth.ts';

/**
 * The time between two comparisons, in ms. They are costly, so they are frequent only while a false statement
 * stands.
 */
const CHECK_EVERY_MS = { usual: 12_000, suspicious: 2_000 };
/** How long a client waits for a shard, besides the longest sync of each copy. */
const REQUEST_MS = 3_500;
const CALL_MS = 4_000;

/** Sends a request to each shard, and compares the outcomes with what the nodes say, one node after the other. */
export async function watchTruth(
  cluster: VirtualCluster,
  service: Service | null,
  isOver: () => boolean,
): Promise<void> {
  const { world, plan, network } = cluster;
  const process = new SimProcess(world, 'oracle', { life: 1, driftPart: 0, wallOffsetMs: 0 });
  const client = new RecordClient('prober', cluster);
  const checks = new TruthChecks();

  const request = (view: PlacementView, row: AssignmentRow): Promise<boolean> => {
    if (service?.has(row.shard) === true) return service.request(row, REQUEST_MS);
    const [id, value] = [shardIdOf(row), `probe ${Math.round(world.nowMs)}`];
    const waitMs = row.inSync.reduce((sum, each) => sum + cluster.disk(each).longestSyncMs, REQUEST_MS);
    const address = view.addressOf(id);
    return address === null ? Promise.resolve(false) : client.appendOnce(id, value, { address, waitMs });
  };

  const ask = async (id: string, view: PlacementView): Promise<Statements | null> => {
    const net = network.netOf(process);
    const admin = new AdminClient({
      endpoints: [`${id}:${PORT}`],
      net,
      clock: process.clock,
      timeoutMs: CALL_MS,
    });
    try {
      // The node may be killed meanwhile.
      return await askStatements(admin, () => Promise.race([view.metricsText(), world.pause(CALL_MS)]));
    } finally {
      admin.close();
    }
  };

  for (let turn = 0; !isOver(); turn++) {
    await world.pause(checks.isSuspicious ? CHECK_EVERY_MS.suspicious : CHECK_EVERY_MS.usual);
    const running = plan.members.filter(
      (id) => cluster.member(id) !== null && cluster.process(id)?.stalled === false,
    );
    const id = running[turn % running.length];
    const view = id === undefined ? null : cluster.member(id)?.placement;
    if (id === undefined || !view || isOver()) continue;
    const rows = view.state.assignments.list();
    const outcomes = await Promise.all(
      rows.map(async (row) => [row.shard, await request(view, row)] as const),
    );
    const said = await ask(id, view);
    if (said === null) checks.forget();
    else checks.check(world.nowMs, cluster.member(id)?.term ?? 0, new Map(outcomes), said);
  }
}
