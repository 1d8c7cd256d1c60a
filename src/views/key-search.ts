/**
 * Whether the key of a resource or a shard contains a text, in any letter case. The usual kind, `stream:`, counts only
 * if the text has a colon, or a search for "stream" would find every stream.
 */
export function keyHasText(key: string, text: string): boolean {
  const shown = text.includes(':') ? key : key.replace(/^stream:/, '');
  return shown.toLowerCase().includes(text.toLowerCase());
}
