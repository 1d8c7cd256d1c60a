import { MAX_DEPTH } from './file-limits.ts';
import { parseJsonFile } from './json-file.ts';

/**
 * Parses the JSON of a request by the rules of `parseJsonFile`. A node does this on its event loop, so a sound
 * request takes a shorter way, which needs half the time.
 * @param name what error messages call the text
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`
 */
export function parseStrictJson(json: string, name: string): unknown {
  try {
    if (hasSoundShape(json)) return JSON.parse(json);
  } catch {
    // The error of `JSON.parse` has no line, and may quote a secret.
  }
  return parseJsonFile(json.replace(/^\uFEFF/, ''), name);
}

/** Returns whether valid JSON stays within the limit of depth, and has no repeated or forbidden key. */
function hasSoundShape(json: string): boolean {
  // The keys of each object that is open, and `null` for each list.
  const open: (Set<string> | null)[] = [];
  let isKeyNext = false;
  for (let at = 0; at < json.length; at += 1) {
    const char = json[at];
    if (char === '"') {
      const end = endOfString(json, at);
      const keys = isKeyNext ? open.at(-1) : null;
      if (keys) {
        const written = json.slice(at + 1, end);
        const key = written.includes('\\') ? (JSON.parse(`"${written}"`) as string) : written;
        if (key === '__proto__' || keys.has(key)) return false;
        keys.add(key);
      }
      isKeyNext = false;
      at = end;
    } else if (char === ',') isKeyNext = true;
    else if (char === '{' || char === '[') {
      isKeyNext = true;
      if (open.push(char === '{' ? new Set() : null) > MAX_DEPTH) return false;
    } else if (char === '}' || char === ']') open.pop();
  }
  return true;
}

/** Returns the offset of the closing quote, or the length of the text if there is none. */
function endOfString(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at !== -1; at = json.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (json[at - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return json.length;
}
