import { mapOf } from '../../../placement/model/index.ts';

/** Thrown for data of the wrong shape. A node never proposes such a command, and stops if it finds one in the log. */
export class Malformed extends Error {
  constructor(path: string, message: string) {
    super(`${path}: ${message}`);
    this.name = 'Malformed';
  }
}

/**
 * Reads and checks the fields of one decoded map. Call `end` last: it throws if a key was not read, so that a field
 * that this version does not know is never dropped silently.
 */
export class Fields {
  readonly path: string;
  readonly #values: Readonly<Record<string, unknown>>;
  readonly #read: string[] = [];

  constructor(value: unknown, path: string) {
    this.path = path;
    this.#values = asMap(value, path);
  }

  has(key: string): boolean {
    return Object.hasOwn(this.#values, key);
  }

  take(key: string): unknown {
    if (!this.has(key)) throw new Malformed(this.#at(key), 'is missing');
    this.#read.push(key);
    return this.#values[key];
  }

  string(key: string): string {
    return asString(this.take(key), this.#at(key));
  }

  /** Reads a safe integer of 0 or more. A larger 64-bit value would lose digits silently. */
  integer(key: string): number {
    return asInteger(this.take(key), this.#at(key));
  }

  boolean(key: string): boolean {
    return asBoolean(this.take(key), this.#at(key));
  }

  oneOf<T extends string>(key: string, allowed: readonly T[]): T {
    return asOneOf(this.take(key), this.#at(key), allowed);
  }

  nullable<T>(key: string, read: (key: string) => T): T | null {
    if (this.#values[key] !== null) return read(key);
    this.take(key);
    return null;
  }

  list<T>(key: string, read: (item: unknown, path: string) => T): T[] {
    return asList(this.take(key), this.#at(key), read);
  }

  strings(key: string): string[] {
    return this.list(key, asString);
  }

  /** Reads a map with any keys. */
  map<T>(key: string, read: (item: unknown, path: string) => T): Record<string, T> {
    return asMapOf(this.take(key), this.#at(key), read);
  }

  read<T>(key: string, read: (value: unknown, path: string) => T): T {
    return read(this.take(key), this.#at(key));
  }

  fields(key: string): Fields {
    return new Fields(this.take(key), this.#at(key));
  }

  /** Throws if there is a key that was not read. */
  end(): void {
    const keys = Object.keys(this.#values);
    if (keys.length === this.#read.length) return;
    const unknown = keys.find((key) => !this.#read.includes(key));
    if (unknown !== undefined) throw new Malformed(this.#at(unknown), 'is not a known field');
  }

  #at(key: string): string {
    return `${this.path}.${key}`;
  }
}

export function asString(value: unknown, path: string): string {
  if (typeof value !== 'string') throw new Malformed(path, 'must be a string');
  return value;
}

export function isInteger(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

export function isNumber(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER;
}

export function asInteger(value: unknown, path: string): number {
  if (!isInteger(value)) throw new Malformed(path, 'must be a whole number from 0 to 2^53 - 1');
  return value;
}

export function asNumber(value: unknown, path: string): number {
  if (isNumber(value)) return value;
  throw new Malformed(path, 'must be a number from 0 to 2^53 - 1');
}

export function asBoolean(value: unknown, path: string): boolean {
  if (typeof value !== 'boolean') throw new Malformed(path, 'must be true or false');
  return value;
}

export function asOneOf<T extends string>(value: unknown, path: string, allowed: readonly T[]): T {
  const found = allowed.find((candidate) => candidate === value);
  if (found === undefined) throw new Malformed(path, `must be one of ${allowed.join(', ')}`);
  return found;
}

export function asList<T>(value: unknown, path: string, read: (item: unknown, path: string) => T): T[] {
  if (!Array.isArray(value)) throw new Malformed(path, 'must be a list');
  return value.map((item, i) => read(item, `${path}[${i}]`));
}

export function asMap(value: unknown, path: string): Readonly<Record<string, unknown>> {
  if (!isPlainMap(value)) throw new Malformed(path, 'must be a map');
  return value;
}

/** Reads a map with any keys. */
export function asMapOf<T>(
  value: unknown,
  path: string,
  read: (item: unknown, path: string) => T,
): Record<string, T> {
  const map = asMap(value, path);
  return mapOf(Object.keys(map), (key) => read(map[key], `${path}.${key}`));
}

export function isPlainMap(value: unknown): value is Record<string, unknown> {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    (Object.getPrototypeOf(value) === Object.prototype || Object.getPrototypeOf(value) === null)
  );
}
