// A turn is the time in which one call has a key to itself. This file knows in whose turn the present code runs, so that a call
// which would wait for its own caller fails instead of hanging.
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { present, withPresent, type Turn } from './present.ts';

/**
 * How long a call waits for a turn whose own work has made the call, ms. Nothing shows whether that work awaits it. If
 * it does not, its turn usually ends sooner, and the call runs in order like any other.
 */
const OWN_TURN_MS = 1_000;

export function isInTurn(): boolean {
  return openTurns().length > 0;
}

/** Calls `work` outside any turn, so that the calls which it makes do not count as made by the present turn. */
export function outsideTurns<T>(work: () => T): T {
  return present().turn === undefined ? work() : withPresent('turn', undefined, work);
}

/** Runs `work` as a turn of the queue. */
export async function asTurn<T>(queue: object, work: () => Promise<T>): Promise<T> {
  const turn: Turn = { queue, outer: openTurns(), isOver: false, atEnd: [] };
  try {
    return await withPresent('turn', turn, work);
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
  const { turn } = present();
  return turn === undefined ? [] : [turn, ...turn.outer].filter(({ isOver }) => !isOver);
}

function waitsForItself(): EvenkeelError {
  const message =
    'this call waits for the turn of its key, which the work that made the call still holds: do its work directly there; it has not begun';
  return new EvenkeelError('invalid_argument', message, { reason: 'own_turn' });
}
