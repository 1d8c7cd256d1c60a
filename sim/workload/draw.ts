import { FAULTS_END_MS, KEYS, SHARDS, type SimOperation, type SimRecordOperation } from '../scenario.ts';
import type { SimRandom } from '../world/random.ts';

const OPERATIONS = 500;
const CLIENTS = 6;
const RECORDS = 240;
const RECORD_CLIENTS = 4;
/** In half of the runs all records go to this many shards. */
const FEW_SHARDS = 4;

/** Draws what the clients of the registers do. */
export function drawOperations(random: SimRandom, members: readonly string[]): SimOperation[] {
  const readPart = random.pick([0.3, 0.5, 0.7]);
  const casPart = random.pick([0, 0.2]);
  const perClientMs = FAULTS_END_MS / (OPERATIONS / CLIENTS);
  return Array.from({ length: OPERATIONS }, (_, i) => {
    const draw = random.unit();
    return {
      client: `c${(i % CLIENTS) + 1}`,
      type: draw < readPart ? 'read' : draw < readPart + casPart ? 'cas' : 'write',
      key: random.pick(KEYS),
      value: `v${i + 1}`,
      thinkMs: Math.round(random.between(0, perClientMs * 1.4)),
      first: random.pick(members),
    } satisfies SimOperation;
  });
}

/** Draws what the clients of the brokers do with the resources of these names. */
export function drawRecords(random: SimRandom, names: readonly string[]): SimRecordOperation[] {
  const perClientMs = FAULTS_END_MS / (RECORDS / RECORD_CLIENTS);
  const all = names.flatMap((key) => Array.from({ length: SHARDS }, (_, n) => `stream:${key}/${n}`));
  const shards = random.chance(0.5) ? all : random.shuffle(all).slice(0, FEW_SHARDS);
  return Array.from({ length: RECORDS }, (_, i) => ({
    client: `d${(i % RECORD_CLIENTS) + 1}`,
    type: random.chance(0.6) ? ('append' as const) : ('read' as const),
    shard: random.pick(shards),
    value: `r${i + 1}`,
    thinkMs: Math.round(random.between(0, perClientMs * 1.4)),
  }));
}
