/** Compares a list of the record with what the sources offer now. */

const SEPARATOR = ' :: ';

export function line(name: string, type: string): string {
  return `${name}${SEPARATOR}${type}`;
}

export function nameOf(text: string): string {
  return text.split(SEPARATOR)[0]!;
}

/** How the sources differ from the record. */
export interface Differences {
  /** Names that are gone. */
  readonly left: string[];
  /** Names that have lost a recorded type. */
  readonly changed: { readonly name: string; readonly was: string[]; readonly is: string[] }[];
  /** Lines that the record lacks, apart from those in `changed`. */
  readonly added: string[];
}

/** A name has several types if it is overloaded, or a field of several alternatives. */
function typesByName(lines: readonly string[]): Map<string, string[]> {
  const types = new Map<string, string[]>();
  for (const each of lines) {
    const [name = '', ...type] = each.split(SEPARATOR);
    types.set(name, [...(types.get(name) ?? []), ...type]);
  }
  return types;
}

export function compare(recorded: readonly string[], offered: readonly string[]): Differences {
  const before = typesByName(recorded);
  const now = typesByName(offered);
  const left = [...before.keys()].filter((name) => !now.has(name));
  const changed = [...now].flatMap(([name, is]) => {
    const was = before.get(name) ?? [];
    return was.every((type) => is.includes(type)) ? [] : [{ name, was, is }];
  });
  const known = new Set([
    ...recorded,
    ...changed.flatMap(({ name, is }) => is.map((type) => line(name, type))),
  ]);
  return { left, changed, added: offered.filter((each) => !known.has(each)) };
}

/**
 * Returns the fields, as `Type.field`, that a recorded type of `required.txt` has begun to require. An object that a program
 * has written by hand lacks them, and no longer compiles.
 */
export function newlyRequired({ changed }: Differences): string[] {
  const fieldsOf = (types: readonly string[]): string[] => types.join(' ').split(' ');
  const gained = changed.flatMap(({ name, was, is }) =>
    fieldsOf(is)
      .filter((field) => field !== '-' && !fieldsOf(was).includes(field))
      .map((field) => `${name.split(' ').at(-1)}.${field}`),
  );
  return [...new Set(gained)];
}

/** Returns the differences for people, the gravest first. */
export function describe({ left, changed, added }: Differences): string[] {
  return [
    ...left.map((name) => `removed: ${name}`),
    ...changed.map(
      ({ name, was, is }) => `changed: ${name}\n    was ${was.join('; ')}\n    is  ${is.join('; ')}`,
    ),
    ...added.map((each) => `not recorded: ${each}`),
  ];
}
