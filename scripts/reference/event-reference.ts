import { EVENTS } from '../../placement/model/layout/event.ts';
import { GROUP_EVENTS, HISTORY_EVENTS, MAJOR_EVENTS } from '../../src/state/tables/history-row.ts';
import { code, table } from './pages.ts';

const list = (names: readonly string[]): string => names.map(code).join(', ');

export function layoutEvents(): string {
  const rows = [true, false].flatMap((replaces) =>
    [false, true].map((settles) => [
      replaces ? 'always' : 'only if the best reachable result has changed',
      settles ? 'after `settleMs`' : 'at once',
      list(
        Object.entries(EVENTS)
          .filter(([name]) => name !== 'row_refused')
          .filter(([, event]) => event.replaces === replaces && event.settles === settles)
          .map(([name]) => name),
      ),
    ]),
  );
  return table(['a new layout', 'when', 'events'], rows);
}

export function historyEvents(): string {
  const without = (names: readonly string[], others: readonly string[]): string[] =>
    names.filter((name) => !others.includes(name));
  return table(
    ['about', 'major', 'events'],
    [
      ['brokers, resources and operators', 'yes', list(without(MAJOR_EVENTS, GROUP_EVENTS))],
      ['nodes', 'yes', list(GROUP_EVENTS)],
      ['layouts and shards', 'no', list(without(HISTORY_EVENTS, MAJOR_EVENTS))],
    ],
  );
}
