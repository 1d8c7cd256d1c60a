import { SHARD_CAUSES } from '../../placement/model/index.ts';
import { FACTS } from '../../src/health/facts.ts';

const code = (name: string): string => `\`${name}\``;

export function causeTable(): string {
  const rows = Object.entries(SHARD_CAUSES).map(
    ([cause, { condition, says }]) => `| ${code(cause)} | ${code(condition)} | ${says} |`,
  );
  return ['| cause | condition | meaning |', '| --- | --- | --- |', ...rows].join('\n');
}

export function findingTable(): string {
  const rows = Object.entries(FACTS)
    .filter(([name]) => !Object.hasOwn(SHARD_CAUSES, name))
    .map(([name, fields]) => `| ${code(name)} | ${fields.map(code).join(', ') || 'none'} |`);
  return ['| code | fields |', '| --- | --- |', ...rows].join('\n');
}
