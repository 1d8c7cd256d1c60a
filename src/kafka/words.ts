import { EvenkeelError } from '../errors.ts';
import { nameOf, type Note, type Partition } from './model.ts';

const MOST_LISTED = 6;

/** Returns `a, b, c`, or the first few and `and 4 more`. */
export function listed(names: readonly (string | number)[]): string {
  const shown = names.slice(0, MOST_LISTED).join(', ');
  return names.length > MOST_LISTED ? `${shown} and ${names.length - MOST_LISTED} more` : shown;
}

/** Returns `broker 4` or `brokers 4, 5`. It names all of them, since the operator may have to act on each. */
export function brokersText(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;
}

/** Returns `broker 4 is` or `brokers 4, 5 are`. */
export function brokersAre(ids: readonly number[]): string {
  return `${brokersText(ids)} ${ids.length === 1 ? 'is' : 'are'}`;
}

/** Returns the commands that make Kafka forget retired brokers. */
export function unregisterText(ids: readonly number[]): string {
  return `kafka-cluster unregister ${ids.length === 1 ? `--id ${ids[0]}` : '--id ID, once for each'}`;
}

/** Returns a note whose detail ends with the names, or no note if there are none. Ids of brokers are never cut short. */
export function noteOn(code: Note['code'], text: string, names: readonly (string | number)[]): Note[] {
  const list = typeof names[0] === 'number' ? names.join(', ') : listed(names);
  return names.length === 0 ? [] : [{ code, detail: `${text}: ${list}`, names: names.map(String) }];
}

export function inFlightText(partition: Partition): string {
  return `a reassignment of ${nameOf(partition)} is in flight, so its replicas are the old and the new ones together. Wait until it has ended and describe the topics again, or leave the topic out with --exclude ${partition.topic}`;
}

/** The error for input that gives no safe plan. */
export function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
