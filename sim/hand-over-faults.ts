import type { AssignmentRow } from '../src/state/index.ts';
import type { BrokerFaultHost } from './broker-faults.ts';
import type { SimCluster } from './cluster.ts';
import type { BrokerAction } from './plan.ts';

/** The critical moment of a hand-over is short, so look often. */
const LOOK_MS = 5;
/** How long to wait for that moment. */
const PATIENCE_MS = 20_000;
/** A killed broker was silent for longer than a lease by then, but is not declared down yet. */
const UNHEARD_MS = 5_700;
const CANCELS_UNTIL_MS = 7_000;
const CANCEL_EVERY_MS = 100;

type InHandOver = Extract<BrokerAction, { type: 'inHandOver' }>;

/**
 * Drains a broker and hits one hand-over just after its destination came in sync. `kill`: every other broker
 * that has the shard in sync dies, so reverting the move would drop the only live copy. `mute`: the
 * destination sends heartbeats but never confirms that it leads.
 */
export function hitHandOver(
  action: InHandOver,
  cluster: SimCluster,
  host: BrokerFaultHost,
  mute: (broker: string) => void,
): void {
  const { target, hit, forMs } = action;
  const { world } = cluster;
  const untilMs = world.nowMs + PATIENCE_MS;
  const inTime = { fenceTimeoutMs: UNHEARD_MS };
  if (hit === 'kill') host.setPolicy(inTime, PATIENCE_MS + CANCELS_UNTIL_MS);
  host.drain(target, PATIENCE_MS);
  const look = (): void => {
    if (host.isHealed || world.nowMs > untilMs) return;
    const row = cluster.newestPlacement?.shards.find((shard) => isRipe(shard, hit));
    if (row === undefined) world.schedule(LOOK_MS, 'hand-over', look);
    else if (hit === 'kill') killOthers(row, forMs, cluster, host);
    else mute(row.move?.to as string);
  };
  look();
}

function isRipe({ move, inSync }: AssignmentRow, hit: InHandOver['hit']): boolean {
  if (move === null || move.step !== 'fenced' || !inSync.includes(move.to)) return false;
  return hit === 'mute' || move.copied;
}

function killOthers(row: AssignmentRow, downMs: number, cluster: SimCluster, host: BrokerFaultHost): void {
  for (const id of row.inSync) if (id !== row.move?.to) cluster.kill(id, { powerCut: false, downMs });
  for (let atMs = UNHEARD_MS; atMs < CANCELS_UNTIL_MS; atMs += CANCEL_EVERY_MS) {
    cluster.world.schedule(atMs, 'cancel', () => {
      if (!host.isHealed) host.cancelMoves();
    });
  }
}
