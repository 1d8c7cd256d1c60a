// Points out zones and ids that are probably mistakes. The cluster cannot be sure, so these are notes, and never fail.
import { compareStrings, isServing } from '../../placement/model/index.ts';
import { keepsRecords, quote } from '../command/index.ts';
import type { Concerns } from '../node/index.ts';
import { firstLines, firstOf } from '../platform/text/lists.ts';
import type { BrokerRow, StateView } from '../state/index.ts';
import { durationText } from '../views/index.ts';
import { fact, type Fact } from './facts.ts';
import type { Finding } from './check.ts';

const MAX_LINES = 4;

interface Note {
  readonly text: string;
  readonly facts: readonly Fact[];
}

/** Returns the check `names`, if it has something to say. */
export function nameChecks(state: StateView, doubles: Concerns['doubles'] = []): Finding[] {
  const running = [...state.brokers.values()].filter(isServing).sort((a, b) => compareStrings(a.id, b.id));
  const notes = [...doubles.map(doubleNote), ...zoneNotes(running.filter(keepsRecords)), ...idNotes(running)];
  if (notes.length === 0) return [];
  const lines = firstLines(
    notes.map(({ text }) => text),
    MAX_LINES,
  );
  return [
    {
      name: 'names',
      ok: true,
      detail: `Note: ${lines.join('; ')}`,
      facts: notes.flatMap(({ facts }) => facts),
    },
  ];
}

function doubleNote(double: NonNullable<Concerns['doubles']>[number]): Note {
  const { broker, address, forMs } = double;
  const where = address === null ? '' : ` at ${quote(address)}`;
  return {
    text: `a second process${where} has been trying to register as ${broker} for ${durationText(forMs)}, and takes that id when ${broker} restarts: stop it, or give it another id`,
    facts: [fact('id_claimed_twice', double)],
  };
}

function zoneNotes(brokers: readonly BrokerRow[]): Note[] {
  const zones = [...Map.groupBy(brokers, ({ zone }) => zone)].sort(([, a], [, b]) => b.length - a.length);
  const named = zones.flatMap(([zone]) => zone ?? []);
  // The largest zone of each spelling is taken to be the right one.
  const spellings = Map.groupBy(named, plain);
  return zones.flatMap(([zone, rows]): Note[] => {
    const who = `${firstOf(rows.map(({ id }) => id))} ${rows.length === 1 ? 'has' : 'have'}`;
    const note = (text: string, like?: string): Note[] => [
      { text, facts: rows.map(({ id }) => fact('zone_doubtful', { broker: id, zone, like })) },
    ];
    if (zone === null) return named.length > 0 ? note(`${who} no zone, although other brokers have one`) : [];
    const [like] = spellings.get(plain(zone))!;
    if (like !== zone)
      return note(
        `${who} the zone ${quote(zone)}, which counts as another zone than ${quote(like!)}: if it is the same, a shard may have two copies there`,
        like,
      );
    return [];
  });
}

function idNotes(brokers: readonly BrokerRow[]): Note[] {
  return [...Map.groupBy(brokers, ({ id }) => id.toLowerCase()).values()].flatMap(([first, ...others]) =>
    others.map(({ id }) => ({
      text: `the ids ${first!.id} and ${id} differ only in case, and count as two brokers`,
      facts: [fact('id_doubtful', { broker: id, like: first!.id })],
    })),
  );
}

/** Returns a name without what people vary by accident: case, spaces, quotes and separators. */
function plain(name: string): string {
  return (name.toLowerCase().match(/\p{L}+|\d+/gu) ?? []).join(' ').replaceAll(/(?<=\p{L}) (?=\p{L})/gu, '');
}
