import type { SimAction, SimRecordOperation, SimSettings } from './plan.ts';
import { drawActions, FAULTS_END_MS, KEYS, type BrokerMaker } from './draw-actions.ts';
import { drawOneMore, LASTING, MORE_MAKERS } from './draw-more-brokers.ts';
import { drawPauses, PAUSE_MAKERS } from './pauses.ts';
import { SimRandom } from './random.ts';
import { drawRenames, RENAMED } from './renames.ts';
import { drawModes, MODE_MAKERS } from './broker-modes.ts';
import { DEPARTURE_MAKERS, drawDeparture } from './draw-departures.ts';

const RECORDS = 240;
const CLIENTS = 4;
/** The part of broker faults that last until other brokers take over the shards. */
const LONG_PART = 0.25;
/** The part of runs in which resources are renamed. */
const RENAME_PART = 0.1;
/** In half of the runs all records go to this many shards. */
const FEW_SHARDS = 4;
/** The number of shards of each register's resource. */
export const SHARDS = 4;
const REPLICATION_FACTORS = [2, 2, 3] as const;

export interface BrokerPart {
  readonly brokers: readonly string[];
  readonly maxShards: number | null;
  readonly replicationFactor: number;
  readonly faults: readonly string[];
  readonly actions: readonly SimAction[];
  readonly records: readonly SimRecordOperation[];
}

export const NO_BROKERS: BrokerPart = {
  brokers: [],
  maxShards: null,
  replicationFactor: 0,
  faults: [],
  actions: [],
  records: [],
};

/**
 * Draws the brokers of a plan, their faults and their clients. They have their own random stream, so the rest
 * of the plan does not depend on them.
 */
export function drawBrokers(
  seed: number,
  members: readonly string[],
  settings: SimSettings,
  only?: readonly string[],
): BrokerPart {
  const random = new SimRandom(seed, 'brokers');
  const brokers = Array.from({ length: 3 + random.below(2) }, (_, i) => `b${i + 1}`);
  const kinds = random.shuffle(Object.keys(MAKERS));
  const drawn = kinds.slice(0, 1 + random.below(kinds.length)).sort();
  const faults =
    only === undefined
      ? [...drawn, ...drawOneMore(seed), ...drawModes(seed), ...drawDeparture(seed), ...drawPauses(seed)]
      : only.filter((kind) => Object.hasOwn(ALL_MAKERS, kind));
  const actions = faults.flatMap((kind) => {
    const make = ALL_MAKERS[kind] as BrokerMaker;
    const from = only === undefined && !(kind in MAKERS) ? new SimRandom(seed, kind) : random;
    const made = drawActions(from, (context) => make(context, brokers), members, settings);
    return LASTING.includes(kind) ? made.slice(0, 1) : made;
  });
  const replicationFactor = random.pick(REPLICATION_FACTORS);
  // The extra key is the probe's resource.
  const copies = (KEYS.length + 1) * SHARDS * replicationFactor;
  const room = random.pick([null, 2, 6]);
  const maxShards = room === null ? null : Math.ceil(copies / brokers.length) + room;
  const part = { brokers, maxShards, replicationFactor, faults, actions, records: drawRecords(random, KEYS) };
  const renames = new SimRandom(seed, 'rename');
  return (only?.includes('rename') ?? renames.chance(RENAME_PART)) ? withRenames(part, renames) : part;
}

/** All records go to the resources that are renamed. The caps have no space for those. */
function withRenames(part: BrokerPart, random: SimRandom): BrokerPart {
  const actions = [...part.actions, ...drawRenames(random)];
  return {
    ...part,
    maxShards: null,
    faults: [...part.faults, 'rename'],
    actions,
    records: drawRecords(random, RENAMED),
  };
}

function drawRecords(random: SimRandom, names: readonly string[]): SimRecordOperation[] {
  const perClientMs = FAULTS_END_MS / (RECORDS / CLIENTS);
  const all = names.flatMap((key) => Array.from({ length: SHARDS }, (_, n) => `stream:${key}/${n}`));
  const shards = random.chance(0.5) ? all : random.shuffle(all).slice(0, FEW_SHARDS);
  return Array.from({ length: RECORDS }, (_, i) => ({
    client: `d${(i % CLIENTS) + 1}`,
    type: random.chance(0.6) ? ('append' as const) : ('read' as const),
    shard: random.pick(shards),
    value: `r${i + 1}`,
    thinkMs: Math.round(random.between(0, perClientMs * 1.4)),
  }));
}

/** From a moment to twice the silence after which a broker's shards move away. */
function aWhile(random: SimRandom): number {
  if (random.chance(LONG_PART)) return Math.round(random.between(7_000, 14_000));
  return Math.round(Math.exp(random.between(Math.log(100), Math.log(14_000))));
}

const MAKERS: Readonly<Record<string, BrokerMaker>> = {
  brokerKill: ({ random, atMs }, brokers) => ({
    type: 'kill',
    atMs,
    target: random.pick(brokers),
    powerCut: random.chance(0.5),
    downMs: aWhile(random),
  }),
  brokerStall: ({ random, atMs }, brokers) => ({
    type: 'stall',
    atMs,
    target: random.pick(brokers),
    timersFirst: random.chance(0.5),
    forMs: aWhile(random),
  }),
  /** Cuts the broker off from the nodes only. Clients and other brokers still reach it. */
  brokerCut: ({ random, atMs, members }, brokers) => {
    const broker = random.pick(brokers);
    const way = random.pick(['both', 'both', 'in', 'out']);
    return {
      type: 'cut',
      atMs,
      pairs: members.flatMap((id): [string, string][] => {
        if (way === 'in') return [[id, broker]];
        return way === 'out'
          ? [[broker, id]]
          : [
              [id, broker],
              [broker, id],
            ];
      }),
      forMs: aWhile(random),
    };
  },
  brokerIsolated: ({ random, atMs }, brokers) => ({
    type: 'isolate',
    atMs,
    target: random.pick(brokers),
    way: random.pick(['both', 'in', 'out']),
    forMs: aWhile(random),
  }),
  /**
   * Cuts the broker off together with the Raft leader, for longer than a lease, so that a new leader may move
   * its shards.
   */
  brokerIsland: ({ random, atMs }, brokers) => ({
    type: 'island',
    atMs,
    brokers: random.shuffle(brokers).slice(0, 1 + random.below(2)),
    forMs: Math.round(random.between(9_000, 16_000)),
  }),
  brokerSlowLink: ({ random, atMs }, brokers) => {
    const [from = '', to = ''] = random.shuffle(brokers);
    return {
      type: 'slowLink',
      atMs,
      from,
      to,
      delayMaxMs: random.pick([100, 500, 3_000]),
      bytesPerMs: random.pick([0, 1]),
      forMs: aWhile(random),
    };
  },
  brokerBreakLinks: ({ random, atMs }, brokers) => ({
    type: 'breakLinks',
    atMs,
    target: random.pick(brokers),
  }),
  brokerSlowDisk: ({ random, atMs }, brokers) => ({
    type: 'slowDisk',
    atMs,
    target: random.pick(brokers),
    syncMaxMs: random.pick([50, 500]),
    forMs: aWhile(random),
  }),
  brokerWall: ({ random, atMs }, brokers) => ({
    type: 'jumpWall',
    atMs,
    target: random.pick(brokers),
    byMs: Math.round(random.between(-60_000, 60_000)),
  }),
  brokerWiped: ({ random, atMs }, brokers) => ({
    type: 'wipe',
    atMs,
    target: random.pick(brokers),
    downMs: aWhile(random),
  }),
  drain: ({ random, atMs }, brokers) => ({
    type: 'drain',
    atMs,
    broker: random.pick(brokers),
    forMs: aWhile(random),
  }),
};

const ALL_MAKERS = { ...MAKERS, ...MORE_MAKERS, ...MODE_MAKERS, ...DEPARTURE_MAKERS, ...PAUSE_MAKERS };

/** Every kind of broker fault. */
export const BROKER_FAULTS: readonly string[] = [...Object.keys(ALL_MAKERS), 'rename'];
