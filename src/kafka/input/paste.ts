import { stripVTControlCharacters } from 'node:util';
import type { z } from 'zod';
import { endOfString, parseJsonFile } from '../../platform/encoding/json-file.ts';
import { invalid } from '../words.ts';

/** The output of a tool as people paste it: among prompts and log lines, with any line ends and colours. */
export class Paste {
  /** The file's name, as messages show it. */
  readonly source: string;
  readonly text: string;

  constructor(text: string, source: string) {
    this.source = source;
    this.text = stripVTControlCharacters(text).replaceAll(/\r+\n?/g, '\n');
    if (this.text.trim() === '') throw invalid(`${source} is empty: did the command that wrote it fail?`);
  }

  /** Yields each line with its place for messages, such as `topics.txt, line 3`. */
  *lines(): Generator<{ line: string; place: string }> {
    let number = 0;
    for (const line of this.text.split('\n')) yield { line, place: `${this.source}, line ${++number}` };
  }

  /**
   * Returns the JSON objects that begin at the start of a line and contain the key. Each comes with the text
   * between it and the previous object.
   */
  documents(key: string): { value: unknown; heading: string }[] {
    const { text, source } = this;
    const found = [];
    const opening = /^[^\S\n]*\{/gm;
    let headingFrom = 0;
    for (let match = opening.exec(text); match !== null; match = opening.exec(text)) {
      const end = endOfObject(text, match.index);
      const json = text.slice(match.index, end ?? text.length);
      opening.lastIndex = match.index + json.length;
      if (!json.includes(`"${key}"`)) continue;
      if (end === null)
        throw invalid(`${source} is cut: its JSON does not end. Save the whole output to a file`);
      // Blank lines in place of the text above keep the line numbers of errors true.
      const above = text.slice(0, match.index).replaceAll(/[^\n]+/g, '');
      found.push({
        value: parseJsonFile(above + json, source),
        heading: text.slice(headingFrom, match.index),
      });
      headingFrom = end;
    }
    return found;
  }

  /**
   * Validates a JSON value of this paste against a schema.
   * @throws EvenkeelError `invalid_argument`, with the path of the first problem
   */
  checked<Schema extends z.ZodType>(schema: Schema, value: unknown, format: string): z.output<Schema> {
    const result = schema.safeParse(value);
    if (result.success) return result.data;
    const { path, message } = result.error.issues[0]!;
    const place = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('');
    throw invalid(`${this.source} is not valid ${format}: ${place.slice(1)}: ${message}`);
  }

  /**
   * Returns the error for a paste that is in no known format. The error quotes the failure of the tool, if
   * the paste contains one.
   */
  unrecognised(expected: string): Error {
    const failure = /^.*(?:Error|ERROR|Exception|command not found).*$/m.exec(this.text.slice(0, 10_000));
    const reason = failure === null ? '' : `. It has an error: ${failure[0].trim().slice(0, 200)}`;
    return invalid(`${this.source} is not ${expected}${reason}`);
  }
}

/** Returns the offset just after the JSON object that begins at `from`, or `null` if the text ends first. */
function endOfObject(text: string, from: number): number | null {
  let depth = 0;
  for (let at = from; at < text.length; at++) {
    const char = text[at];
    if (char === '"') at = endOfString(text, at);
    else if (char === '{') depth++;
    else if (char === '}' && --depth === 0) return at + 1;
  }
  return null;
}

/** The pattern of a comma-separated list of broker ids. */
export const ID_LIST = String.raw`\d+(?:, ?\d+)*`;

export function idsOf(list = ''): number[] {
  return list === '' ? [] : list.split(',').map(Number);
}
