export function exportLines(
  root: string,
): Promise<{ exports: string[]; required: string[]; options: string[] }>;
