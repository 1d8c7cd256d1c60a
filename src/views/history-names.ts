// How the command line and the console name an event and its shards. The search of the history finds these words.
import type { HistoryEvent } from '../state/index.ts';
import { keyHasText } from './key-search.ts';

const NAMES_OF_SERVICES: Readonly<Partial<Record<string, string>>> = {
  leader_promoted: 'owner_replaced',
  leader_needed: 'owner_needed',
};

/** Returns the name of an event for people. `broker_drained` is the beginning of a drain, and not its end. */
export function eventText(event: string, ofServices = false): string {
  if (event === 'broker_drained') return 'drain began';
  const name = ofServices ? (NAMES_OF_SERVICES[event] ?? event.replace(/^broker_/, 'worker_')) : event;
  return name.replaceAll('_', ' ');
}

/** The console's label for each event that ends a move. */
export const OUTCOMES: Readonly<Partial<Record<string, 'finished move' | 'given up' | 'failover'>>> = {
  move_finished: 'finished move',
  move_abandoned: 'given up',
  move_cancelled: 'given up',
  leader_promoted: 'failover',
};

/** Returns the runs of consecutive numbers, in order. */
export function shardRanges(shards: readonly number[]): { readonly from: number; readonly to: number }[] {
  const ranges: { from: number; to: number }[] = [];
  for (const number of shards.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last?.to === number - 1) last.to = number;
    else ranges.push({ from: number, to: number });
  }
  return ranges;
}

/** Whether an event has the text in its name, its subjects, its sentences or its principal, in any letter case. */
export function mentions(row: HistoryEvent, text: string, ofServices: boolean): boolean {
  const { event, resource, shards, brokers, detail, because, by } = row;
  const keys = resource === null ? [] : [resource, ...shards.map((number) => `${resource}/${number}`)];
  const names = [event, eventText(event, ofServices), OUTCOMES[event] ?? ''];
  const wanted = text.toLowerCase();
  return (
    keys.some((key) => keyHasText(key, text)) ||
    [...names, ...brokers, detail, because ?? '', by ?? ''].some((own) => own.toLowerCase().includes(wanted))
  );
}
