import type { AssignmentRow } from '../../src/state/index.ts';
import type { VirtualCluster } from '../cluster.ts';
import type { HostSelector } from '../scenario.ts';
import { COUNTED_OUT_MS, mute } from './broker-links.ts';
import { EARLY_MS, LASTS_MS, type Family, type Kinds } from './family.ts';
import { MOMENT_MS, OPERATOR_MS, pairsBetween, type Injector } from './injector.ts';
import { cancelAllMoves, drain, setPolicy } from './operator.ts';

/** How often a fault polls for the critical moment of a hand-over, in ms. That moment is short. */
const POLL_MS = 5;
/** How long a fault waits for the critical moment of a hand-over, in ms. */
const PATIENCE_MS = 20_000;
/**
 * After this time, in ms, a killed broker has been silent for longer than a lease, but is not declared down
 * yet.
 */
const UNHEARD_MS = 5_700;
const CANCELS_UNTIL_MS = 7_000;
const CANCEL_EVERY_MS = 100;
/** When the link becomes slow, in ms. By then there are records to copy. */
const THIN_AFTER_MS = 2_000;
const HANDED_AFTER_MS = 5_000;
/** After this time, in ms, some shards of the drained broker have moved and others have not. */
const PART_DRAINED_MS = 1_000;

/** Faults that meet a move at its critical moment. */
export type MoveAction = { readonly atMs: number; readonly target: HostSelector } &
  /** The broker is drained, and a hand-over that may never finish is hit at its critical moment. */
  (
    | { readonly type: 'inHandOver'; readonly hit: 'kill' | 'mute'; readonly forMs: number }
    /** The broker restarts during a drain and loses the nodes in the middle of its first snapshot. */
    | { readonly type: 'halfSnapshot'; readonly cutMs: number; readonly forMs: number }
    /**
     * The broker copies very slowly to `other`, and an operator makes `other` the leader of a shard that it
     * has no copy of.
     */
    | {
        readonly type: 'thinLink';
        readonly other: string;
        readonly bytesPerMs: number;
        readonly forMs: number;
      }
  );

const KINDS: Kinds<MoveAction> = {
  brokerDiesInHandOver: ({ random, atMs, brokers }) => ({
    type: 'inHandOver',
    atMs,
    target: random.pick(brokers),
    hit: 'kill',
    forMs: random.pick([COUNTED_OUT_MS, 14_000]),
  }),
  brokerMutedInHandOver: ({ random, brokers }) => ({
    type: 'inHandOver',
    atMs: EARLY_MS,
    target: random.pick(brokers),
    hit: 'mute',
    forMs: LASTS_MS,
  }),
  brokerThinLink: ({ random, atMs, brokers }) => {
    const [target = '', other = ''] = random.shuffle(brokers);
    const bytesPerMs = random.pick([0.03, 0.05, 0.1]);
    return { type: 'thinLink', atMs, target, other, bytesPerMs, forMs: 18_000 };
  },
  brokerHalfSnapshot: ({ random, atMs, brokers }) => ({
    type: 'halfSnapshot',
    atMs,
    target: random.pick(brokers),
    cutMs: Math.round(random.between(2_000, 5_000)),
    forMs: Math.round(random.between(8_000, 15_000)),
  }),
};

export const MOVES: Family<MoveAction> = {
  pools: { rare: KINDS },
  lasting: ['brokerMutedInHandOver'],
  inject: {
    /**
     * Drains a broker and hits one hand-over just after its destination came in sync. `kill`: every other broker
     * that has the shard in sync dies, so reverting the move would drop the only live copy. `mute`: the
     * destination sends heartbeats but never confirms that it leads.
     */
    inHandOver({ target, hit, forMs }, injector) {
      const { cluster } = injector;
      const { world } = cluster;
      const untilMs = world.nowMs + PATIENCE_MS;
      const inTime = { fenceTimeoutMs: UNHEARD_MS };
      if (hit === 'kill') setPolicy(injector, inTime, PATIENCE_MS + CANCELS_UNTIL_MS);
      drain(injector, target, PATIENCE_MS);
      const poll = (): void => {
        if (injector.isHealed || world.nowMs > untilMs) return;
        const row = cluster.newestPlacement?.shards.find((shard) => isRipe(shard, hit));
        if (row === undefined) world.schedule(POLL_MS, 'hand-over', poll);
        else if (hit === 'kill') killOthers(row, forMs, injector);
        else mute(injector, row.move?.to as string, forMs, false);
      };
      poll();
    },

    thinLink({ target, other, bytesPerMs, forMs }, injector) {
      const { network, world } = injector.cluster;
      // Slow links are spaced out. A copy that is removed for its lag returns and lags again, and the shards
      // must be served in between.
      if (world.nowMs < injector.nextThinLinkMs) return;
      injector.nextThinLinkMs = world.nowMs + 2 * forMs;
      const link = network.link(target, other);
      injector.append(target);
      injector.later(THIN_AFTER_MS, () => {
        injector.during(
          forMs,
          () => (link.bytesPerMs = bytesPerMs),
          () => (link.bytesPerMs = 0),
        );
      });
      injector.later(THIN_AFTER_MS + HANDED_AFTER_MS, () => {
        const shard = longestLed(injector.cluster, target, other);
        if (shard !== undefined)
          injector.operate((placement) => placement.handOver(shard, other, OPERATOR_MS));
      });
    },

    /** Shards from the incomplete snapshot move away before the broker hears more. */
    halfSnapshot({ target, cutMs, forMs }, injector) {
      const { cluster } = injector;
      drain(injector, target, forMs);
      injector.later(PART_DRAINED_MS, () => {
        const pairs = pairsBetween([target], cluster.plan.members);
        cluster.line(target).onHalfSnapshot = () => injector.cut(pairs, cutMs);
        cluster.kill(target, { powerCut: false, downMs: MOMENT_MS });
      });
    },
  },
};

function isRipe({ move, inSync }: AssignmentRow, hit: 'kill' | 'mute'): boolean {
  if (move === null || move.step !== 'fenced' || !inSync.includes(move.to)) return false;
  return hit === 'mute' || move.copied;
}

function killOthers(row: AssignmentRow, downMs: number, injector: Injector): void {
  const { cluster } = injector;
  for (const id of row.inSync) if (id !== row.move?.to) cluster.kill(id, { powerCut: false, downMs });
  for (let atMs = UNHEARD_MS; atMs < CANCELS_UNTIL_MS; atMs += CANCEL_EVERY_MS) {
    cluster.world.schedule(atMs, 'cancel', () => {
      if (!injector.isHealed) cancelAllMoves(injector);
    });
  }
}

/** The shard with the most records that `target` leads and `other` has no copy of. */
function longestLed(cluster: VirtualCluster, target: string, other: string): string | undefined {
  const { newestPlacement, records } = cluster;
  const rows = newestPlacement?.shards.filter(
    ({ leader, replicas }) => leader === target && !replicas.includes(other),
  );
  const shards = (rows ?? []).map(({ shard }) => shard);
  return shards.sort((a, b) => records.acknowledgedEnd(b) - records.acknowledgedEnd(a))[0];
}
