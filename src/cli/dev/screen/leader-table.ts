import { compareStrings } from '../../../../placement/model/index.ts';
import { paint } from '../../framework/output/colour.ts';
import { resourceText } from '../../framework/output/output.ts';
import type { Frame } from './frame.ts';

const GAP = '   ';

interface Row {
  readonly name: string;
  /** The row's cells: one for each broker, and then the spread. */
  readonly cells: readonly (readonly [before: number, now: number])[];
}

export interface LeaderTable {
  readonly head: string;
  /**
   * The lines of the resources, with the widest spread first. A resource that the user has just made comes
   * second.
   */
  readonly resources: readonly string[];
  readonly total: string;
  /** How many brokers have no column, because the terminal is too narrow. */
  readonly hiddenBrokers: number;
}

/** Cuts a text to a width. */
export function clipped(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1))}…`;
}

/** Formats `before → now` for each resource and broker, in lines of at most `columns` characters. */
export function leaderTable(frame: Frame, columns: number): LeaderTable {
  const keys = Object.keys(frame.now);
  const worst = ({ cells }: Row): number => Math.max(...(cells.at(-1) ?? []));
  const bySpread = keys
    .map((key) => sumResources(frame, resourceText(key), [key]))
    .sort((a, b) => worst(b) - worst(a) || compareStrings(a.name, b.name));
  const known = new Set(Object.keys(frame.before).map(resourceText));
  const rest = bySpread.slice(1).sort((a, b) => Number(known.has(a.name)) - Number(known.has(b.name)));
  const resources = [...bySpread.slice(0, 1), ...rest];
  const total = sumResources(frame, 'total', keys);
  const digits = String(Math.max(...total.cells.flat())).length;
  const heads = [...frame.brokers.map(({ id }) => id), 'spread'];
  const width = Math.min(12, Math.max(2 * digits + 3, ...heads.map(({ length }) => length)));
  const longest = resources.reduce((most, { name }) => Math.max(most, name.length), 'LEADERS'.length);
  const nameWidth = Math.min(longest, Math.floor(columns / 3));
  const fitting = Math.floor((columns - nameWidth) / (GAP.length + width));
  const line = (name: string, cells: readonly string[]): string =>
    [clipped(name, nameWidth).padEnd(nameWidth), ...cells.slice(0, fitting)].join(GAP);
  const text = ({ name, cells }: Row): string => {
    const tone = (cells.at(-1)?.[1] ?? 0) <= 1 || frame.state === 'balanced' ? 'good' : 'warning';
    return line(
      name,
      cells.map(
        ([before, now]) =>
          `${before} → `.padStart(width - digits) + paint(tone, String(now).padStart(digits)),
      ),
    );
  };
  return {
    head: line(
      'LEADERS',
      heads.map((head) => clipped(head, width).padStart(width)),
    ),
    resources: resources.map(text),
    total: text(total),
    hiddenBrokers: Math.max(0, frame.brokers.length - fitting),
  };
}

/** Adds up some resources. The spread compares the brokers that `placement levels` counts. */
function sumResources(
  { brokers, brokersBefore, before, now }: Frame,
  name: string,
  keys: readonly string[],
): Row {
  const counts = (leaders: Frame['now'], then: Frame['brokers']): number[] => {
    const led = ({ id }: { id: string }): number =>
      keys.reduce((sum, key) => sum + (leaders[key]?.[id] ?? 0), 0);
    const present = then
      .filter(({ lifecycle, copies }) => lifecycle === 'live' || (lifecycle === 'draining' && copies > 0))
      .map(led);
    return [...brokers.map(led), present.length === 0 ? 0 : Math.max(...present) - Math.min(...present)];
  };
  const after = counts(now, brokers);
  return { name, cells: counts(before, brokersBefore).map((count, i) => [count, after[i] ?? 0]) };
}
