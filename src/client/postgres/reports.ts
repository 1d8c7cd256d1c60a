import { EvenkeelError } from '../../errors.ts';

type Listener = (error: EvenkeelError) => unknown;

/** Tells the program what goes wrong in the background, through its listeners or on standard error. */
export class Reports {
  readonly #onError: Listener;
  readonly #onWarning: Listener;
  readonly #warned: Set<string>;

  constructor(onError: Listener, onWarning: Listener, warned: Set<string>) {
    this.#onError = onError;
    this.#onWarning = onWarning;
    this.#warned = warned;
  }

  tell(error: EvenkeelError): void {
    send(error, this.#onError);
  }

  /** Reports a probable mistake that the store accepts, once for each reason. `onError` never gets it, since that may page somebody. */
  warn(reason: string, message: string, data: object = {}): void {
    if (this.#warned.has(reason)) return;
    this.#warned.add(reason);
    send(new EvenkeelError('invalid_argument', message, { reason, ...data }), this.#onWarning);
  }
}

/** The reasons that have been printed for each pool. `createTables` and the store share them, so each warning is printed once. */
const printed = new WeakMap<object, Set<string>>();

export function reportsFor(pool: object, onError: Listener = print, onWarning?: Listener): Reports {
  if (onWarning !== undefined) return new Reports(onError, onWarning, new Set());
  if (!printed.has(pool)) printed.set(pool, new Set());
  return new Reports(onError, print, printed.get(pool)!);
}

/** A failure of the program's listener must not end the alarms, nor the process. */
function send(error: EvenkeelError, listener: Listener): void {
  Promise.resolve(error)
    .then(listener)
    .catch(() => print(error));
}

function print({ message }: EvenkeelError): void {
  process.stderr.write(`evenkeel: ${message}\n`);
}
