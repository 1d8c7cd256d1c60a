// A turn is the time in which one call has a key to itself. This file knows in whose turn the present code runs, so that a call
// which would wait for its own caller fails instead of hanging.
import { AsyncLocalStorage } from 'node:async_hooks';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { processWide } from '../process-wide.ts';

/**
 * How long a call waits for a turn whose own work has made the call, ms. Nothing shows whether that work awaits it. If
 * it does not, its turn usually ends sooner, and the call runs in order like any other.
 */
const OWN_TURN_MS = 1_000;

interface Turn {
  /** Identifies the queue in which the calls of one key wait. */
  readonly queue: object;
  /** The turns in whose work the call was made. */
  outer: readonly Turn[];
  isOver: boolean;
  /** Called when the turn ends. */
  readonly atEnd: (() => void)[];
}

/** The turn in whose work the present code runs. */
const present = processWide('turns', new AsyncLocalStorage<Turn | undefined>());

/** Returns a function that runs as part of the present turn, also if an event of a socket calls it. */
export function inPresentTurn<Args extends unknown[], T>(work: (...args: Args) => T): (...args: Args) => T {
  const turn = present.getStore();
  return (...args) => present.run(turn, work, ...args);
}

export function isInTurn(): boolean {
  return openTurns().length > 0;
}

/** Calls `work` outside any turn, so that the calls which it makes do not count as made by the present turn. */
export function outsideTurns<T>(work: () => T): T {
  return present.getStore() === undefined ? work() : present.run(undefined, work);
}

/** Runs `work` as a turn of the queue. */
export async function asTurn<T>(queue: object, work: () => Promise<T>): Promise<T> {
  const turn: Turn = { queue, outer: openTurns(), isOver: false, atEnd: [] };
  try {
    return await present.run(turn, work);
  } finally {
    turn.isOver = true;
    turn.outer = [];
    for (const callback of turn.atEnd.splice(0)) callback();
  }
}

/** Calls `refuse` if the present code runs in a turn of the queue, and that turn does not end soon. */
export function guardOwnTurn(queue: object, clock: Clock, refuse: (error: EvenkeelError) => void): void {
  const own = openTurns().find((turn) => turn.queue === queue);
  if (own === undefined) return;
  const timer = new ResettableTimer(clock);
  own.atEnd.push(() => timer.clear());
  timer.set(() => refuse(waitsForItself()), OWN_TURN_MS);
}

function openTurns(): Turn[] {
  const turn = present.getStore();
  return turn === undefined ? [] : [turn, ...turn.outer].filter(({ isOver }) => !isOver);
}

function waitsForItself(): EvenkeelError {
  const message =
    'this call waits for the turn of its key, which the work that made the call still holds: do its work directly there; it has not begun';
  return new EvenkeelError('invalid_argument', message, { reason: 'own_turn' });
}
