// Finds the values that JSON would alter or leave out without an error. Documents and calls refuse them.

/** What documents and calls judge differently. Each function returns what is wrong, or `null`. */
export interface JsonRules {
  /** Judges an object that is not plain, is not an array, and has no `toJSON`. */
  instance(object: object): string | null;
  /** Judges a string, or the name of a property. */
  text?(text: string): string | null;
  /** Judges a finite number. */
  number?(number: number): string | null;
  /** Whether `undefined` may also be the whole value, or an item of an array, where it becomes `null`. */
  readonly takesUndefined: boolean;
}

/** What is wrong with a value. The path is completed on the way out, so that a sound value needs none. */
interface Problem {
  readonly what: string;
  readonly path: (string | number)[];
}

interface Search {
  readonly rules: JsonRules;
  readonly parents: object[];
  /** How many of the parents are instances of a class. */
  instances: number;
}

/** Returns the first part of a value that JSON cannot carry, with a path such as `$.items[2]`, or `null`. */
export function findBadValue(value: unknown, rules: JsonRules): { what: string; path: string } | null {
  const problem = findProblem(value, '', { rules, parents: [], instances: 0 });
  return problem && { what: problem.what, path: `$${problem.path.map(stepText).join('')}` };
}

/** Returns the words with which a rule refuses an instance. */
export function refusedInstance(object: object): string {
  const name = object.constructor?.name || Object.prototype.toString.call(object).slice(8, -1);
  return `an instance of ${name}: use a plain object or an array, or give it toJSON`;
}

/** Another realm, such as that of a test runner, has an `Object.prototype` of its own. */
export function isPlain(object: object): boolean {
  const prototype = Object.getPrototypeOf(object) as object | null;
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

function findProblem(given: unknown, name: string | number, search: Search): Problem | null {
  const { rules, parents } = search;
  const value = hasToJson(given) ? given.toJSON(String(name)) : given;
  if (value === null) return given instanceof Date ? found('an invalid Date') : null;
  if (typeof value === 'object') {
    if (parents.includes(given as object)) return found('an object that contains itself');
    parents.push(given as object);
    const problem = Array.isArray(value) ? findInArray(value, search) : findInObject(value, search);
    parents.pop();
    return problem;
  }
  if (typeof value === 'string') return found(rules.text?.(value));
  if (typeof value === 'number') return found(Number.isFinite(value) ? rules.number?.(value) : String(value));
  if (typeof value === 'boolean') return null;
  if (value === undefined) return rules.takesUndefined ? null : found('undefined');
  // A function inside an instance is part of its machinery, as in the result of a database driver, and no value to deliver.
  if (typeof value === 'function' && search.instances > 0) return null;
  return found(typeof value === 'bigint' ? 'a BigInt' : `a ${typeof value}`);
}

function findInArray(items: readonly unknown[], search: Search): Problem | null {
  for (let at = 0; at < items.length; at++) {
    const problem = findProblem(items[at], at, search);
    if (problem !== null) return below(at, problem);
  }
  return Object.values(items).length > items.length ? found('an array with named properties') : null;
}

function findInObject(object: object, search: Search): Problem | null {
  const { rules } = search;
  const isInstance = !isPlain(object);
  const refused = isInstance ? found(rules.instance(object)) : null;
  if (refused !== null) return refused;
  search.instances += Number(isInstance);
  for (const name of Object.keys(object)) {
    const value = (object as Record<string, unknown>)[name];
    // A property that is left out is still `undefined` when it is read.
    const problem =
      value === undefined ? null : (found(rules.text?.(name)) ?? findProblem(value, name, search));
    if (problem !== null) return below(name, problem);
  }
  search.instances -= Number(isInstance);
  return null;
}

function hasToJson(value: unknown): value is { toJSON(name: string): unknown } {
  const mayHave = (typeof value === 'object' && value !== null) || typeof value === 'bigint';
  return mayHave && typeof (value as { toJSON?: unknown }).toJSON === 'function';
}

function found(what: string | null | undefined): Problem | null {
  return typeof what === 'string' ? { what, path: [] } : null;
}

function below(step: string | number, { what, path }: Problem): Problem {
  return { what, path: [step, ...path] };
}

function stepText(step: string | number): string {
  return typeof step === 'string' && /^[a-z_]\w*$/i.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`;
}
