import { parseJsonFile } from './json-file.ts';
import { parseYamlValue } from './yaml.ts';

/**
 * Matches text that is meant as JSON: it begins with a bracket and a quoted key, or with a JavaScript
 * comment.
 */
const LOOKS_LIKE_JSON = /^[ \t\r\n]*(?:\/[/*]|[[{][\s[{]*(?:["\]}/]|$))/;

/**
 * Parses a file that has one value, as JSON or as YAML. Its text decides, unless its name ends in `.yaml` or `.yml`.
 * @param name what error messages call the file
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`, with the line
 */
export function parseDocument(text: string, name: string): unknown {
  const isJson = LOOKS_LIKE_JSON.test(text) && !/\.ya?ml$/i.test(name);
  return isJson ? parseJsonFile(text, name) : parseYamlValue(text, name);
}
