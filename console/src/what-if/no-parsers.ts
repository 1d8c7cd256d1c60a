// Stands in for the parsers of files in the browser (console/vite.config.ts).

export function parseDocument(text: string): unknown {
  return JSON.parse(text);
}

export function parseDocuments(): never {
  throw new Error('the console reads only JSON');
}
