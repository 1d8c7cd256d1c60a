/**
 * Takes a text out of the Markdown code block in which it was copied from a chat or a ticket. Its lines keep their numbers.
 * Any other text is returned as it is.
 */
export function withoutCodeBlock(text: string): string {
  const [opening, before = '', marker = ''] = /^(\s*)(`{3,}|~{3,})[\w \t-]*(?=[\r\n])/.exec(text) ?? [];
  if (opening === undefined) return text;
  const rest = text.slice(opening.length).trimEnd();
  return rest.endsWith(marker) ? before + rest.slice(0, -marker.length) : text;
}
