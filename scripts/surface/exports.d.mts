export function exportLines(root: string): Promise<string[]>;
