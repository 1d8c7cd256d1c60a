// Orders the checks of `cluster health` by the level that the node has given them. The worst one is the verdict.
import type { AdminResult } from '../../../src/client/index.ts';
import type { Tone } from '../ui/text.ts';

export type Check = AdminResult<'cluster.health'>['checks'][number];

/** The worst first. `unknown`: the node cannot tell. `note`: a check passes, but has found something. */
const LEVELS = ['outage', 'unknown', 'risk', 'planned', 'note', 'fine'] as const;
export type Level = (typeof LEVELS)[number];

export const LOOKS: Readonly<Record<Level, { tone: Tone; headline: string; short: string }>> = {
  outage: { tone: 'bad', headline: 'Clients are affected', short: 'Outage' },
  unknown: { tone: 'warn', headline: 'It is not known whether clients are served', short: 'Unknown' },
  risk: { tone: 'warn', headline: 'Clients are served, but at risk', short: 'At risk' },
  planned: { tone: 'plain', headline: 'Clients are served, during planned work', short: 'Planned' },
  note: { tone: 'info', headline: 'Clients are served, with a note', short: 'Note' },
  fine: { tone: 'good', headline: 'All is well', short: 'Healthy' },
};

/** A view of the console: the text of the link to it, and its address. */
interface Link {
  readonly text: string;
  readonly href: string;
}

const LINKS: Readonly<Record<NonNullable<Check['consoleView']>, Link>> = {
  nodes: { text: 'See the nodes', href: '#/nodes' },
  affected: { text: 'See the shards', href: '#/shards?affected=yes' },
  unhealthy: { text: 'See the shards', href: '#/shards?unhealthy=yes' },
  brokers: { text: 'See the brokers', href: '#/brokers' },
  workers: { text: 'See the workers', href: '#/brokers' },
  load: { text: 'See the load', href: '#/levels?by=load' },
  balance: { text: 'See what it costs', href: '#/levels' },
  plan: { text: 'See the plan', href: '#/plan' },
};

export interface Finding extends Check {
  readonly level: NonNullable<Check['level']>;
  readonly link: Link | undefined;
}

export interface Verdict {
  readonly level: Level;
  /** The checks that need attention, the worst first. */
  readonly findings: readonly Finding[];
  /** What is wrong, in one line: the titles of the worst findings. */
  readonly summary: string;
}

export function verdictOf(checks: readonly Check[]): Verdict {
  // Checks are unknown together and for one reason, so one of them stands for all.
  const firstUnknown = checks.find(({ unknown }) => unknown);
  const findings = checks
    .filter((check) => check.unknown !== true || check === firstUnknown)
    .flatMap((check) => (check.level ? { ...check, level: check.level, link: linkOf(check) } : []))
    .sort((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level));
  const level = findings[0]?.level ?? 'fine';
  const titles = findings.filter((finding) => finding.level === level).map(({ title }) => `${title}.`);
  return { level, findings, summary: titles.join(' ') || 'Every shard is served and has all its copies.' };
}

/** Returns the link to a check's view, or to the one broker or service that all its findings are about. */
function linkOf({ consoleView: view, findings = [], moreFindings }: Check): Link | undefined {
  const only = (field: string): string | undefined => {
    const [value, ...others] = new Set(findings.map(({ fields }) => fields[field]));
    return typeof value === 'string' && others.length === 0 && !moreFindings ? value : undefined;
  };
  const halted = findings.find(({ code }) => code === 'rollout_halted')?.fields['resource'];
  if (typeof halted === 'string') return { text: 'See the service', href: `#/resource/${halted}` };
  const [broker, service] = [only('broker'), only('resource')];
  // A broker that the cluster has refused has no page.
  const hasPage = !findings.some(({ code }) => code === 'broker_refused');
  if ((view === 'brokers' || view === 'workers') && broker !== undefined && hasPage)
    return { text: `See ${broker}`, href: `#/broker/${broker}` };
  if (view === 'workers' && service !== undefined)
    return { text: 'See the service', href: `#/resource/${service}` };
  return view && LINKS[view];
}
