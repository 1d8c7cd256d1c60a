/** Returns the name of something in the store's schema, as SQL. Without a schema, the `search_path` decides. */
export function inSchema(schema: string | undefined, name: string): string {
  return schema === undefined ? name : `"${schema}".${name}`;
}

export function tableNames(schema: string | undefined): { documents: string; fences: string } {
  return { documents: inSchema(schema, 'evenkeel_documents'), fences: inSchema(schema, 'evenkeel_fences') };
}
