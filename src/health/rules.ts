import { tradeSentences, type RulesRow, type ZoneBreach } from '../views/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';
import type { ZoneFigures } from '../../placement/layout/index.ts';
import { counted } from '../platform/text/counted.ts';

const MAX_NAMED = 3;

/**
 * Returns the check of constraints and leader zones; none if no resource has any. A leader outside its first zone does
 * not fail it, because the further zones are meant for that.
 */
export function rulesChecks(rows: readonly RulesRow[]): Finding[] {
  if (rows.length === 0) return [];
  const problems = rows.flatMap(listProblems);
  const ok = problems.length === 0;
  const ledElsewhere = rows.reduce((sum, row) => sum + row.ledElsewhere, 0);
  const lines = ok ? ['every copy is where its constraints allow'] : firstLines(problems, MAX_NAMED);
  if (ledElsewhere > 0) lines.push(`leaders outside their first zone: ${ledElsewhere}`);
  const facts = rows
    .filter((row) => listProblems(row).length > 0)
    .map((row) => fact('constraints_unmet', row));
  return [{ name: 'constraints', ok, detail: lines.join('; '), facts }];
}

function listProblems({ resource, brokersLacking, misplaced }: RulesRow): string[] {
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

/** Returns the check of the zone policies `majority` and `zone`; none if no resource has one. */
export function zoneChecks(breaches: readonly ZoneBreach[] | null, figures: ZoneFigures = {}): Finding[] {
  const note = tradeNote(figures);
  if (breaches === null && note === '') return [];
  if (breaches === null || breaches.length === 0)
    return [
      {
        name: 'zones',
        ok: true,
        isNote: note !== '',
        ...(note !== '' && { command: 'evenkeel placement levels', view: 'balance' }),
        detail: `every shard keeps its zone policy${note}`,
      },
    ];
  const detail = breaches.map(breachText).sort().join('; ');
  const facts = breaches.map((breach) => fact('zone_policy_broken', { ...breach, ...breach.first }));
  return [{ name: 'zones', ok: false, detail, facts }];
}

/**
 * Returns a note on what the zone policy costs. The policy has chosen that risk, so it does not fail the
 * check.
 */
function tradeNote({ zoneTrade, zoneLosses = [] }: ZoneFigures): string {
  if (zoneTrade === undefined) return '';
  const [worst] = zoneLosses.toSorted((a, b) => b.withoutAppends - a.withoutAppends);
  const loss = worst?.withoutAppends
    ? `; the loss of zone ${worst.zone} would stop the appends of ${counted(worst.withoutAppends, 'shard')}`
    : '';
  return `. Note: ${tradeSentences(zoneTrade)[0]}${loss}; see evenkeel placement levels`;
}

function breachText({ policy, shards, first: { shard, zone, inZone, copies } }: ZoneBreach): string {
  const count = shards === 1 ? '1 shard breaks' : `${shards} shards break`;
  const example = `${shard} has ${inZone} of its ${copies} copies in zone ${zone}`;
  return policy === 'majority'
    ? `${count} the zone policy majority: ${example}, and loses its majority with that zone; run brokers in enough zones, or choose another policy`
    : `${count} the zone policy ${policy}: ${example}, and none in another zone that has brokers; see evenkeel placement plan`;
}
