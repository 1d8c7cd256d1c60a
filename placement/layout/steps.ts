/** Long work that yields now and then, so that a caller on a busy thread can do it in slices. */
export type Steps<Result> = Generator<void, Result, void>;

/** Does all the work at once. */
export function finish<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Like `values.map(to)`, with a step for each value. */
export function* mapInSteps<Value, To>(
  values: Iterable<Value>,
  to: (value: Value, at: number) => To,
): Steps<To[]> {
  const mapped: To[] = [];
  for (const value of values) {
    mapped.push(to(value, mapped.length));
    yield;
  }
  return mapped;
}
