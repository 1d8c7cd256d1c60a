import type { RulesRow } from '../../../views/index.ts';

const MAX_NAMED = 3;

/**
 * Returns the check of constraints and leader zones; none if no resource has any. A leader outside its first zone does
 * not fail it, because the further zones are meant for that.
 */
export function rulesChecks(rows: readonly RulesRow[]): { name: string; ok: boolean; detail: string }[] {
  if (rows.length === 0) return [];
  const problems = rows.flatMap(problemsOf);
  const ok = problems.length === 0;
  const ledElsewhere = rows.reduce((sum, row) => sum + row.ledElsewhere, 0);
  const lines = ok ? ['every copy is where its constraints allow'] : problems.slice(0, MAX_NAMED);
  if (problems.length > MAX_NAMED) lines.push(`and ${problems.length - MAX_NAMED} more`);
  if (ledElsewhere > 0) lines.push(`leaders outside their first zone: ${ledElsewhere}`);
  return [{ name: 'constraints', ok, detail: lines.join('; ') }];
}

function problemsOf({ resource, brokersLacking, misplaced }: RulesRow): string[] {
  if (brokersLacking > 0) {
    const brokers = brokersLacking === 1 ? 'broker that meets' : 'brokers that meet';
    return [
      `${resource} needs ${brokersLacking} more live ${brokers} its constraints: start or label brokers, or alter it`,
    ];
  }
  const copies = misplaced === 1 ? '1 copy' : `${misplaced} copies`;
  return misplaced === 0
    ? []
    : [`${resource} has ${copies} where its constraints allow none: see evenkeel placement status`];
}
