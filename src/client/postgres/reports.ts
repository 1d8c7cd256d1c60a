import { EvenkeelError } from '../../errors.ts';

type OnError = (error: EvenkeelError) => unknown;

/** Tells the program what goes wrong in the background, through its `onError` or on standard error. */
export class Reports {
  readonly #onError: OnError;
  readonly #warned = new Set<string>();

  constructor(onError: OnError) {
    this.#onError = onError;
  }

  /** A failure of the program's `onError` must not end the alarms, nor the process. */
  tell(error: EvenkeelError): void {
    Promise.resolve(error)
      .then((each) => this.#onError(each))
      .catch(() => print(error));
  }

  hasWarned(reason: string): boolean {
    return this.#warned.has(reason);
  }

  /** Reports a probable mistake that the store accepts. Each reason is reported once. */
  warn(reason: string, message: string, data: object = {}): void {
    if (this.hasWarned(reason)) return;
    this.#warned.add(reason);
    this.tell(new EvenkeelError('invalid_argument', message, { reason, ...data }));
  }
}

/** The reports of each pool whose program has no `onError`. `createTables` and the store share them, so each warning is printed once. */
const printing = new WeakMap<object, Reports>();

export function reportsFor(pool: object, onError?: OnError): Reports {
  if (onError !== undefined) return new Reports(onError);
  if (!printing.has(pool)) printing.set(pool, new Reports(print));
  return printing.get(pool)!;
}

function print({ message }: EvenkeelError): void {
  process.stderr.write(`evenkeel: ${message}\n`);
}
