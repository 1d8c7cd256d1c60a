import { visit } from './jsonc.ts';

/** Returns the line, from 1, of the key or item at the end of a path in valid JSON, or else of the nearest one above it. */
export function lineInJson(json: string, path: readonly PropertyKey[]): number {
  let found = json.slice(0, json.search(/\S/)).split(/\r\n?|\n/).length;
  if (path.length === 0) return found;
  const note = (steps: readonly PropertyKey[], line: number): void => {
    if (steps.every((step, i) => step === path[i])) found = line + 1;
  };
  const onValue = (
    _offset: number,
    _length: number,
    line: number,
    _column: number,
    at: () => PropertyKey[],
  ): void => {
    const steps = at();
    // The value of a key may begin on a later line, but the key's own line counts.
    if (typeof steps.at(-1) === 'number') note(steps, line);
  };
  visit(json, {
    onObjectBegin: onValue,
    onArrayBegin: onValue,
    onLiteralValue: (_value, ...place) => onValue(...place),
    onObjectProperty: (key, _offset, _length, line, _column, at) => note([...at(), key], line),
  });
  return found;
}
