import { parseJsonFile } from './json-file.ts';

/**
 * Parses the JSON of a request by the rules of `parseJsonFile`. The text may begin with a byte order mark.
 * @param name what error messages call the text
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`
 */
export function parseStrictJson(json: string, name: string): unknown {
  return parseJsonFile(json.replace(/^\uFEFF/, ''), name);
}
