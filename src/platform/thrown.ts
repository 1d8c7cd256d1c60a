/** A getter can make a chain of causes endless, so no more than this many are read. */
const MOST_CAUSES = 16;

/** Like `instanceof Error`, but also for an error of another context, as those of Node's modules are under Jest. */
export function isError(thrown: unknown): thrown is Error {
  return thrown instanceof Error || Object.prototype.toString.call(thrown) === '[object Error]';
}

/** Returns the message of a thrown value, which need not be an `Error`. */
export function messageOf(thrown: unknown): string {
  // If all addresses of a name fail, Node gives an error without a message, which has one error for each address.
  if (thrown instanceof AggregateError && thrown.message === '') return thrown.errors.map(textOf).join(', ');
  return isError(thrown) ? thrown.message : String(thrown);
}

/**
 * Like `messageOf`, for what a user's code has thrown. It adds the error's cause, because the errors of
 * `fetch` and `AggregateError` say nothing useful without it.
 */
export function describeThrown(thrown: unknown): string {
  const [own, cause = ''] = causesOf(thrown).slice(0, 2).map(textOf);
  return own?.includes(cause) === true ? own : [own, cause].filter(Boolean).join(': ');
}

/** Returns a thrown value, its cause, the cause of that, and so on. The cause of an `AggregateError` is its first error. */
export function causesOf(thrown: unknown): unknown[] {
  const chain = new Set([thrown]);
  for (const each of chain) {
    const [inner] = each instanceof AggregateError ? (each.errors as unknown[]) : [fieldOf(each, 'cause')];
    if (inner !== undefined && chain.size < MOST_CAUSES) chain.add(inner);
  }
  return [...chain];
}

export function textOf(thrown: unknown): string {
  const message = fieldOf(thrown, 'message');
  return typeof message === 'string' ? message : String(thrown);
}

/** Reads a property of a value of which nothing is known. */
export function fieldOf(thrown: unknown, key: string): unknown {
  return typeof thrown === 'object' && thrown !== null ? (thrown as Record<string, unknown>)[key] : undefined;
}

/** Returns a thrown value as an `Error`. */
export function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}

/** Whether the error or its cause has one of these codes. `fetch` puts the socket's error into the cause. */
export function hasCode(error: unknown, codes: readonly string[]): boolean {
  return [error, fieldOf(error, 'cause')].some((each) => codes.includes(String(fieldOf(each, 'code'))));
}
