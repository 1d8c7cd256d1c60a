import { ownValue } from '../platform/encoding/own-value.ts';
import type { HistoryEvent, HistoryRow, Phrase } from '../state/index.ts';
import { durationText } from './duration.ts';
import { eventText } from './history-names.ts';
import { downsText } from './broker-modes.ts';
import { areServices, type NamedRows } from './services.ts';

type Wordings = Readonly<Partial<Record<string, (...values: string[]) => string>>>;

/**
 * The wording of each phrase. It is not part of the state, so it may change. A long phrase may have lost its
 * last values.
 */
const WORDS: Wordings = {
  given: (...texts) => texts.join(', '),
  fields: fieldsText,
  incarnation: (number) => `incarnation ${number}`,
  emptyIncarnation: (number) => `incarnation ${number}, with no copy in sync`,
  layout: (id) => `layout ${id}`,
  omitted: (count) => `${count} more changes of this revision are not listed`,
  downs: (count) => (count === '0' ? '' : downsText(Number(count))),
  handlersFail: () => 'its handlers failed',
  crashes: (count) => `its workers have crashed or fallen silent ${count} times`,
  silent: (ms) => `it was silent for ${spanText(ms)}`,
  stalled: (ms) => `its process was paused or blocked for ${spanText(ms)} or more`,
  died: (error) => `its process has ended${error ? `: ${error}` : ''}`,
  restarted: () => 'its process was killed, and another has started in its place',
  lasts: (ms) => `for ${spanText(ms)}`,
  expired: () => 'its time is over',
  unresponsive: () => 'it sent heartbeats, but did not confirm or drain its shards',
  notStopped: () => 'it has not stopped, and may lead again',
  emptied: () => 'it starts again, empty',
  renamedTo: (name) => `to ${name}`,
  renamedFrom: (name) => `from ${name}`,
  replaced: (to) => `the move to ${to} is replaced`,
  move: moveText,
  copyingMove: (...move) => `${moveText(...move)}, with a new copy`,
  planned: (reason, layout, detail) => `${reason}, layout ${layout}: ${detail}`,
  reported: (copy, leader) => `the copy on ${copy}, as ${leader} reports`,
  layoutSize: (id, leaderMoves, copies) => `layout ${id}: leader moves ${leaderMoves}, copies ${copies}`,
  importSize: (brokers, resources, shards) => `brokers ${brokers}, resources ${resources}, shards ${shards}`,
  member: (id, term) => `node ${id}, in term ${term}`,
} satisfies Record<Phrase[0], Wordings[string]>;

/** The shards of a service have owners, and neither leaders nor copies. */
const WORDS_OF_SERVICES: Wordings = {
  ...WORDS,
  emptyIncarnation: (number) => `incarnation ${number}`,
  notStopped: () => 'it has not stopped, and may own shards again',
  move: (...move) => (move[0] === 'leader' ? `owner ${move[1]} -> ${move[2]}` : moveText(...move)),
  layoutSize: (id, moves, copies) =>
    `layout ${id}: moves ${moves}${copies === '0' ? '' : `, copies ${copies}`}`,
};

/** The details of events that store none, and whose names alone would mislead. */
const PLAIN_DETAILS: Readonly<Partial<Record<HistoryRow['event'], string>>> = {
  broker_drained: 'its drain begins',
  broker_undrained: 'it no longer drains',
  drain_finished: 'it has no copies left',
};
const PLAIN_DETAILS_OF_SERVICES = { ...PLAIN_DETAILS, drain_finished: 'it has no shards left' };

type Texts = 'detail' | 'because';
type Worded<Row> = Omit<Row, Texts> & Pick<HistoryEvent, Texts>;

/** Returns a stored event with sentences in place of its phrases. */
export function withSentences<Row extends Pick<HistoryRow, Texts | 'event'>>(
  row: Row,
  ofServices = false,
): Worded<Row> {
  const [words, plain] = ofServices ? [WORDS_OF_SERVICES, PLAIN_DETAILS_OF_SERVICES] : [WORDS, PLAIN_DETAILS];
  const because =
    row.detail[0] === 'layoutSize' ? row.because.map((cause) => causeWords(cause, ofServices)) : row.because;
  const detail = plain[row.event] ?? phraseText(row.detail, words);
  return { ...row, detail, because: phraseText(because, words) || null };
}

/**
 * Returns `withSentences` for the events of a cluster. An event gets the words of services if its resource is one. An event
 * without a resource gets them if the cluster has only services.
 */
export function wordingFor(
  cluster: NamedRows,
): <Row extends Pick<HistoryRow, Texts | 'event' | 'resource'>>(row: Row) => Worded<Row> {
  let ofServices: boolean | undefined;
  return (row) => {
    if (row.resource === null) return withSentences(row, (ofServices ??= areServices(cluster)));
    return withSentences(row, areServices(cluster, [row.resource]));
  };
}

/**
 * Returns the words for a layout's cause, which is stored as a code and a subject, such as `broker_down b3`.
 */
function causeWords(cause: string, ofServices: boolean): string {
  const [code = '', ...subject] = cause.split(' ');
  return [eventText(code, ofServices), ...subject].join(' ');
}

function phraseText(phrase: readonly string[], words: Wordings): string {
  const [code = '', ...values] = phrase;
  return words[code]?.(...values) ?? phrase.join(' ');
}

function fieldsText(...triples: string[]): string {
  const parts: string[] = [];
  for (let i = 0; i < triples.length; i += 3) {
    // A broker reports a full disk as slow.
    const words = { null: 'none', ...(triples[i] === 'disk' && { slow: 'slow or full' }) };
    const [field, from, to = '…'] = triples.slice(i, i + 3).map((text) => ownValue(words, text) ?? text);
    parts.push(from ? `${field} ${from} -> ${to}` : `${field} ${to}`);
  }
  return parts.join(', ');
}

function moveText(...[role, from, to, drops]: string[]): string {
  const way = from ? `${role} ${from} -> ${to}` : `new copy on ${to}`;
  return [to && way, drops && `${drops} drops its copy`].filter(Boolean).join(', ');
}

function spanText(ms: string): string {
  return durationText(Number(ms)).replace(/ 0 \w$/, '');
}
