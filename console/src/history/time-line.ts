import type { AdminResult } from '../../../src/client/index.ts';
import { eventText, OUTCOMES } from '../../../src/views/history-names.ts';
import { compareNames, shortName, timeText } from '../ui/text.ts';
import type { HistoryEvent } from './event-list.tsx';

/** Pauses up to about this long are drawn to scale, and longer ones by their logarithm. */
const TO_SCALE_MS = 200;
/** The least distance between two times on the axis, as a part of its width. */
const TICK_DISTANCE = 0.11;

/** These come by the hundred, and the lines show what matters of them. */
const UNMARKED = new Set(['in_sync', 'out_of_sync', 'copy_dropped', 'shards_placed', 'omitted']);

/** A move from its start to its end. Positions are parts of the width, from 0 to 1. */
export interface Journey {
  readonly from: string;
  readonly to: string;
  readonly start: number;
  readonly end: number;
  readonly outcome: NonNullable<(typeof OUTCOMES)[string]> | 'open';
  readonly text: string;
}

export interface TimeLine {
  readonly brokers: readonly string[];
  readonly journeys: readonly Journey[];
  /** An event of one broker, or with `null` of the cluster. */
  readonly marks: readonly { readonly broker: string | null; readonly at: number; readonly text: string }[];
  readonly terms: readonly { readonly start: number; readonly end: number; readonly text: string }[];
  readonly ticks: readonly { readonly at: number; readonly text: string }[];
}

/** All elections that the history has, and the Raft leader of today. */
type Elections = Pick<AdminResult<'history.list'>, 'items' | 'term' | 'leaderId'>;

/** Lays events out in time. They come oldest first, and a filter may have left the elections out. */
export function timeLineOf(shown: readonly HistoryEvent[], all: Elections, ofServices = false): TimeLine {
  const firstId = shown[0]?.id ?? 0;
  const lastId = shown.at(-1)?.id ?? 0;
  const events = [
    ...shown.filter(({ event }) => event !== 'leader_elected'),
    ...all.items.filter(({ id }) => id >= firstId && id <= lastId),
  ].sort((a, b) => a.id - b.id);
  const positions = positionsOf(events);
  const placed = events.map((event, i) => ({ event, at: positions[i]! }));
  const elections = placed.filter(({ event }) => event.event === 'leader_elected');
  const starts = [
    { start: 0, text: termBefore(firstId, all) },
    ...elections.map(({ event, at }) => ({ start: at, text: event.detail })),
  ];
  const isMark = ({ event }: HistoryEvent): boolean =>
    !(event in OUTCOMES || UNMARKED.has(event) || event === 'move_started' || event === 'leader_elected');
  const ticks: { at: number; text: string }[] = [];
  for (const { event, at } of placed) {
    const text = timeText(event.wallMs);
    const last = ticks.at(-1);
    if (last === undefined || (at - last.at >= TICK_DISTANCE && text !== last.text)) ticks.push({ at, text });
  }
  return {
    brokers: [...new Set(events.flatMap(({ brokers }) => brokers))].sort(compareNames),
    journeys: journeysOf(placed, ofServices),
    marks: placed
      .filter(({ event }) => isMark(event))
      .map(({ event, at }) => ({ broker: event.brokers[0] ?? null, at, text: textOf(event, ofServices) })),
    terms: starts
      .map(({ start, text }, i) => ({ start, end: starts[i + 1]?.start ?? 1, text }))
      .filter(({ start, end }) => start < end || end === 1),
    ticks,
  };
}

/** The history does not have the election that formed the cluster. */
function termBefore(id: number, { items, term, leaderId }: Elections): string {
  if (items.length === 0 && leaderId !== null) return `node ${leaderId}, in term ${term}`;
  return items.findLast((election) => election.id < id)?.detail ?? 'an earlier term';
}

/** A cluster is quiet for hours and then busy for seconds, so an axis to scale would show only one line. */
function positionsOf(events: readonly HistoryEvent[]): number[] {
  let sum = 0;
  const sums = events.map(({ wallMs }, i) => {
    const pauseMs = Math.max(0, wallMs - (events[i - 1]?.wallMs ?? wallMs));
    return (sum += Math.log1p(pauseMs / TO_SCALE_MS));
  });
  return sums.map((upTo) => (sum === 0 ? 0 : upTo / sum));
}

function journeysOf(
  placed: readonly { readonly event: HistoryEvent; readonly at: number }[],
  ofServices: boolean,
): Journey[] {
  const open = new Map<string, Journey>();
  const ended: Journey[] = [];
  for (const { event, at } of placed) {
    const outcome = OUTCOMES[event.event];
    if (outcome === undefined && event.event !== 'move_started') continue;
    // The brokers of a step are its source, if it has one, and then its destination.
    const [from = '', to = from] = event.brokers;
    for (const number of event.shards) {
      const shard = `${event.resource}/${number}`;
      const text = textOf({ ...event, shards: [number] }, ofServices);
      if (outcome === undefined) open.set(shard, { from, to, start: at, end: 1, outcome: 'open', text });
      else {
        const begun = open.get(shard);
        open.delete(shard);
        if (begun !== undefined && outcome === 'failover')
          ended.push({ ...begun, end: at, outcome: 'given up' });
        ended.push({
          ...((outcome !== 'failover' && begun) || { from, to, start: at }),
          end: at,
          outcome,
          text,
        });
      }
    }
  }
  return [...ended, ...open.values()];
}

function textOf(
  { wallMs, event, resource, shards, brokers, detail }: HistoryEvent,
  ofServices: boolean,
): string {
  const subject =
    resource === null
      ? brokers.join(', ')
      : shortName(resource) + (shards.length === 1 ? `/${shards[0]}` : '');
  return [timeText(wallMs), eventText(event, ofServices), subject, detail].filter(Boolean).join(' · ');
}
