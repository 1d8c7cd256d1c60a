import { EvenkeelError } from '../../errors.ts';
import { parseJsonFile } from './json-file.ts';
import { lineInJson } from './json-lines.ts';
import { parseYaml, parseYamlValue, type YamlDocument } from './yaml.ts';

/**
 * Matches text that is meant as JSON: it begins with a bracket and a quoted key, or with a JavaScript
 * comment.
 */
const LOOKS_LIKE_JSON = /^[ \t\r\n]*(?:\/[/*]|[[{][\s[{]*(?:["\]}/]|$))/;

/**
 * Parses a file that has one value, as JSON or as YAML. Text that looks like JSON must be valid JSON, unless the file's name
 * ends in `.yaml` or `.yml`.
 * @param name what error messages call the file
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`, with the line
 */
export function parseDocument(text: string, name: string): unknown {
  const isJson = LOOKS_LIKE_JSON.test(text) && !/\.ya?ml$/i.test(name);
  return isJson ? parseJsonFile(text, name) : (jsonValueOf(text) ?? parseYamlValue(text, name));
}

/** Like `parseYaml`, but valid JSON is parsed as JSON, and its lines are looked up only when they are asked for. */
export function parseDocuments(text: string, name: string): YamlDocument[] {
  const value = jsonValueOf(text);
  if (value === null) return parseYaml(text, name);
  return [{ value, placeOf: (path) => `${name}:${lineInJson(text, path)}` }];
}

/** Returns `null` unless the text is valid JSON. Other text may still be YAML, whose parser reports any mistake. */
function jsonValueOf(text: string): unknown {
  try {
    return LOOKS_LIKE_JSON.test(text) ? parseJsonFile(text, '') : null;
  } catch (error) {
    if (error instanceof EvenkeelError) return null;
    throw error;
  }
}
