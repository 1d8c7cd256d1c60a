/**
 * Takes a text out of the Markdown fence in which it was copied from a chat or a ticket. Its lines keep their numbers.
 * Any other text is returned as it is.
 */
export function withoutFence(text: string): string {
  const [opening, before = '', fence = ''] = /^(\s*)(`{3,}|~{3,})[\w \t-]*(?=[\r\n])/.exec(text) ?? [];
  if (opening === undefined) return text;
  const rest = text.slice(opening.length).trimEnd();
  return rest.endsWith(fence) ? before + rest.slice(0, -fence.length) : text;
}
