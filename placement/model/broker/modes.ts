import { isLive, MODES, type Broker, type Mode } from './broker.ts';
import { whyNoNewCopies } from './eligibility.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';
import { compareStrings } from '../fields/order.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** How long a mode lasts if the operator gives no time, ms. */
export const DEFAULT_MODE_MS = { maintenance: HOUR_MS, cordon: 7 * DAY_MS } as const;

/** The words for each mode that complete a sentence such as "b2 is …". */
export const MODE_WORDS = { maintenance: 'in maintenance', cordon: 'cordoned', damping: 'damped' } as const;

/** The verb that ends each mode. */
export const MODE_ENDS = { maintenance: 'endMaintenance', cordon: 'uncordon', damping: 'undamp' } as const;

/** An operator's request to begin, prolong or end a mode. */
export const modeChangeFields = {
  broker: { type: 'id' },
  mode: { type: 'oneOf', of: MODES },
  /** How long the mode lasts from now, ms. `null` ends the mode. */
  forMs: { type: 'integer', min: 1, max: 365 * DAY_MS, nullable: true },
  /** Why the mode is switched on. When a mode is prolonged, an empty text keeps the old reason. */
  reason: { type: 'text' },
} as const satisfies FieldTable;

/** A request to begin, prolong or end a mode. */
export interface ModeChange extends RowOf<typeof modeChangeFields> {}

/**
 * Returns why a mode may not begin, or `null`. At least one other broker must remain that takes leaderships
 * and copies.
 */
export function modeRefusal(
  brokers: ReadonlyMap<string, Broker>,
  { broker, mode, forMs }: ModeChange,
): string | null {
  if (forMs === null || brokers.get(broker)?.[mode] !== undefined) return null;
  const isOpen = (other: Broker): boolean =>
    other.id !== broker && isLive(other) && whyNoNewCopies(other) === null;
  if (brokers.values().some(isOpen)) return null;
  return `with ${broker} ${MODE_WORDS[mode]}, no broker could take a shard: first start a broker, or end the maintenance, cordon or drain of another`;
}

/**
 * Returns the broker's row after the change at `nowMs` (cluster time). Ending a mode that is not on returns
 * the same row.
 */
export function withMode<Row extends Broker>(
  broker: Row,
  { mode, forMs, reason }: ModeChange,
  nowMs: number,
): Row {
  if (forMs === null) return without(broker, mode === 'damping' ? [mode, 'downsAtMs'] : [mode]);
  return { ...broker, [mode]: { untilMs: nowMs + forMs, reason: reason || (broker[mode]?.reason ?? '') } };
}

/**
 * Finds the brokers with a mode that is over at `nowMs` (cluster time), and returns their rows without that
 * mode, sorted by id.
 */
export function afterEndedModes<Row extends Broker>(brokers: Iterable<Row>, nowMs: number): Row[] {
  const changed = [...brokers].flatMap((broker) => {
    const ended = MODES.filter((mode) => (broker[mode]?.untilMs ?? Infinity) <= nowMs);
    return ended.length === 0 ? [] : [without(broker, ended)];
  });
  return changed.sort((a, b) => compareStrings(a.id, b.id));
}

/** When the first of these modes ends on any broker, cluster time in ms; `Infinity` if none is on. */
export function nextModeEndMs(brokers: Iterable<Broker>, modes: readonly Mode[] = MODES): number {
  let endMs = Infinity;
  for (const broker of brokers) {
    for (const mode of modes) endMs = Math.min(endMs, broker[mode]?.untilMs ?? Infinity);
  }
  return endMs;
}

/**
 * Returns the broker's modes and recent downs, which carry over to its next process. `at` converts each time,
 * ms.
 */
export function modesOf(broker: Broker, at = (ms: number): number => ms): Pick<Broker, Mode | 'downsAtMs'> {
  const modes: { [M in Mode]?: NonNullable<Broker[M]> } = {};
  for (const name of MODES) {
    const mode = broker[name];
    if (mode !== undefined) modes[name] = { ...mode, untilMs: at(mode.untilMs) };
  }
  return { ...modes, ...(broker.downsAtMs && { downsAtMs: broker.downsAtMs.map((ms) => at(ms)) }) };
}

function without<Row extends Broker>(broker: Row, keys: readonly (Mode | 'downsAtMs')[]): Row {
  if (keys.every((key) => broker[key] === undefined)) return broker;
  const rest = { ...broker };
  for (const key of keys) delete rest[key];
  return rest;
}
