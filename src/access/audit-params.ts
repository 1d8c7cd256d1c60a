const SECRET_KEY = /token|secret|password|authorization|verifier/i;
const MAX_KEYS = 32;
const MAX_KEY_CHARS = 64;
const MAX_DEPTH = 3;
/** One parameter as JSON. A long one cannot crowd out those that name the target of the call. */
const MAX_PARAM_CHARS = 1_024;
const MAX_PARAMS_CHARS = 4_096;

/** Returns unchecked parameters as the audit log shows them: bounded in size, and without secret fields. */
export function auditedParams(params: unknown): Record<string, unknown> {
  if (typeof params !== 'object' || params === null) return {};
  let left = MAX_PARAMS_CHARS;
  return mapFields(params, (given) => {
    const value = pruned(given, 1);
    const { length } = JSON.stringify(value);
    if (length > Math.min(left, MAX_PARAM_CHARS)) return '[too long]';
    left -= length;
    return value;
  });
}

function pruned(value: unknown, depth: number): unknown {
  if (typeof value === 'string') return value.length > MAX_PARAM_CHARS ? '[too long]' : value;
  if (typeof value === 'number' || typeof value === 'boolean') return value;
  if (typeof value !== 'object' || value === null) return null;
  if (depth >= MAX_DEPTH || value instanceof Uint8Array) return '[omitted]';
  if (!Array.isArray(value)) return mapFields(value, (field) => pruned(field, depth + 1));
  return value.length > MAX_KEYS ? `[${value.length} items]` : value.map((item) => pruned(item, depth + 1));
}

function mapFields(from: object, shown: (value: unknown) => unknown): Record<string, unknown> {
  const all = Object.entries(from);
  const fields = all
    .slice(0, MAX_KEYS)
    .map(([key, value]) => [key.slice(0, MAX_KEY_CHARS), SECRET_KEY.test(key) ? '[redacted]' : shown(value)]);
  if (all.length > MAX_KEYS) fields.push(['[more]', all.length - MAX_KEYS]);
  return Object.fromEntries(fields) as Record<string, unknown>;
}
