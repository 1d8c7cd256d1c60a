// Turns the checks of `cluster health` into one verdict, and into findings in the order of their harm.
import { type Resource } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { counted, words, type Tone } from '../ui/text.ts';

/** A check of the node, or of the console itself, which may name its own view. */
export type Check = AdminResult<'cluster.health'>['checks'][number] & { readonly view?: Link | undefined };

type Named = Pick<Resource, 'name' | 'exclusive'>;

const MAX_NAMED = 3;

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
export interface Link {
  readonly text: string;
  readonly href: string;
}

const AFFECTED: Link = { text: 'See the shards', href: '#/shards?affected=yes' };
const UNHEALTHY: Link = { text: 'See the shards', href: '#/shards?unhealthy=yes' };
const BROKERS: Link = { text: 'See the brokers', href: '#/brokers' };
const WORKERS: Link = { text: 'See the workers', href: '#/brokers' };
const LOAD: Link = { text: 'See the load', href: '#/levels?by=load' };
const BALANCE: Link = { text: 'See what it costs', href: '#/levels' };
const PLAN: Link = { text: 'See the plan', href: '#/plan' };
const NODES: Link = { text: 'See the nodes', href: '#/nodes' };

type Title = string | ((shards: number) => string);

/** By check: what its failure is called, and the view that shows it. A check without a row is shown by its name. */
const MEANINGS: Readonly<Record<string, readonly [Title, Link?]>> = {
  leader: ['The nodes have no leader', NODES],
  twins: ['Two clusters have the same id', NODES],
  members: ['A node needs attention', NODES],
  directories: ["A node's data directory needs attention", NODES],
  disks: ["A node's disk needs attention", NODES],
  cpu: ['The nodes lack CPU', NODES],
  configuration: ["The nodes' settings differ", NODES],
  clocks: ["The nodes' clocks differ", NODES],
  epochs: ['Epochs stay small until you agree', NODES],
  hashes: ['The nodes disagree about the state', NODES],
  stateSize: ['The state is near its limit'],
  certificates: ['A certificate needs attention', NODES],
  tokens: ['A token needs attention'],
  versions: ['An upgrade is not finished', NODES],
  history: ['Brokers know a newer history than the nodes', BROKERS],
  restore: ['The restore is not finished', UNHEALTHY],
  kept: ['Some records are set aside', BROKERS],
  leaders: [(n) => `${counted(n, 'shard is', 'shards are')} not served`, AFFECTED],
  appends: [(n) => `${counted(n, 'shard refuses', 'shards refuse')} appends`, AFFECTED],
  copies: [(n) => `${counted(n, 'shard lacks', 'shards lack')} a copy`, UNHEALTHY],
  lag: ['Copies fall further behind', UNHEALTHY],
  brokers: ['Not every broker is up', BROKERS],
  links: ['Brokers cannot reach each other', BROKERS],
  names: ['A zone or an id may be a mistake', BROKERS],
  evicted: ['A broker is evicted', BROKERS],
  unresponsive: ['A broker does not respond', BROKERS],
  storage: ["A broker's disk is slow or has failed", BROKERS],
  space: ['A broker is short of disk space', BROKERS],
  stopping: ['A broker is stopping', BROKERS],
  modes: ['A broker in maintenance cannot stop yet', BROKERS],
  settings: ['A broker is over its cap', BROKERS],
  workers: ['Workers have crashed, or their handlers fail', WORKERS],
  addresses: ['Workers share an address', WORKERS],
  crashes: ['Workers keep crashing', WORKERS],
  requests: ['Requests fail', WORKERS],
  alarms: ['Alarms are overdue', WORKERS],
  trial: ['A new release has not served a shard yet', WORKERS],
  deploy: ['A deploy is under way'],
  load: ['A broker is hot', LOAD],
  moves: ['Moves keep failing', PLAN],
  paused: ['Placement is paused', PLAN],
  stops: ['Some moves are paused', PLAN],
  approval: ['Moves wait for approval', PLAN],
  placement: ['Shards cannot be placed or moved', PLAN],
  zones: ['Copies are in too few zones', PLAN],
  constraints: ['Constraints are not met', PLAN],
};

/** What a check is called if it passes with a note. The title of its failure would often be untrue. */
const NOTE_TITLES: Readonly<Partial<Record<string, string>>> = {
  alarms: 'Alarms fail, but none is overdue',
  configuration: "The nodes' settings differ",
  epochs: 'Epochs stay small until you agree',
  links: 'Brokers that share no shard cannot reach each other',
  modes: 'A broker is cordoned, damped or in maintenance',
  names: 'A zone or an id may be a mistake',
  paused: 'Placement is paused',
  requests: 'A worker has had trouble with its store',
  stopping: 'A broker is stopping',
  stops: 'Some moves are paused or cancelled',
  storage: 'A broker checks its records',
  versions: 'An upgrade is not finished',
  zones: 'The zones are uneven',
};

export interface Finding extends Check {
  readonly level: Level;
  readonly title: string;
  readonly view: Link | undefined;
}

export interface Verdict {
  readonly level: Level;
  /** The checks that have not passed, the worst first. */
  readonly findings: readonly Finding[];
  /** What is wrong, in one line: the titles of the worst findings. */
  readonly summary: string;
}

/** @param resources - as last known. Those that are not exclusive need no quorum. */
export function verdictOf(checks: readonly Check[], resources: readonly Named[] = []): Verdict {
  const needsNodes = resources.length === 0 || resources.some(({ exclusive }) => exclusive !== false);
  const failed = checks
    .map((check) => asPlanned(check) ?? check)
    .filter(({ ok, note }) => !ok || note)
    .map((check) =>
      findingOf(check.name === 'leader' && !needsNodes ? { ...check, severity: 'risk' } : check),
    );
  // Checks are unknown together and for one reason, so one of them stands for all.
  const firstUnknown = failed.find(({ unknown }) => unknown);
  const findings = failed
    .filter((finding) => finding.unknown !== true || finding === firstUnknown)
    .sort((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level));
  const level = findings[0]?.level ?? 'fine';
  const worst = findings.filter((finding) => finding.level === level);
  const titles = [...new Set(worst.map(({ title }) => `${title}.`))];
  if (findings.some(({ name }) => name === 'leader')) titles.push(withoutQuorumText(resources));
  return { level, findings, summary: titles.join(' ') || 'Every shard is served and has all its copies.' };
}

/** Says which resources stop without a quorum, and which go on. */
export function withoutQuorumText(resources: readonly Named[]): string {
  const names = resources.filter(({ exclusive }) => exclusive === false).map(({ name }) => name);
  if (names.length === 0) return 'Brokers stop serving when their leases end.';
  if (names.length === resources.length) return 'No resource is exclusive, so all go on without the nodes.';
  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
  return `Exclusive resources stop when the leases end. The others go on: ${names.slice(0, MAX_NAMED).join(', ')}${more}.`;
}

function findingOf(check: Check): Finding {
  const { name, ok, unknown, severity, shards } = check;
  const detail = check.summary ?? check.detail;
  if (unknown && check.findings !== undefined)
    return {
      ...check,
      detail,
      level: 'unknown',
      title: `${counted(shards ?? 0, 'shard')} may not be served`,
      view: AFFECTED,
    };
  if (unknown)
    return { ...check, detail, level: 'unknown', title: 'The state of the shards is unknown', view: NODES };
  const [meaning, ofFailure] = MEANINGS[name] ?? [];
  const view = ok && name === 'zones' ? BALANCE : ofFailure;
  const title =
    (ok ? NOTE_TITLES[name] : meaning) ?? `The check “${words(name)}” ${ok ? 'has a note' : 'fails'}`;
  return {
    ...check,
    detail,
    level: ok ? 'note' : severity,
    title: typeof title === 'string' ? title : title(shards ?? 0),
    view: check.view ?? (view === BROKERS || view === WORKERS ? brokerLink(check) : undefined) ?? view,
  };
}

/** Returns the link to the one broker that all findings of a check are about. */
function brokerLink({ findings = [], moreFindings }: Check): Link | undefined {
  const [id, ...others] = new Set(findings.map(({ fields }) => fields['broker']));
  const isRefused = findings.some(({ code }) => code === 'broker_refused');
  if (typeof id !== 'string' || others.length > 0 || moreFindings !== undefined || isRefused)
    return undefined;
  return { text: `See ${id}`, href: `#/broker/${id}` };
}

/** Returns a note as a finding of its own if it tells of planned work: a layout that waits for approval, a trial, or a deploy. */
function asPlanned(check: Check): Check | undefined {
  const planned = { ...check, ok: false, severity: 'planned' } as const;
  const [first, second] = check.findings ?? [];
  if (first?.code === 'awaits_approval')
    return { ...planned, name: 'approval', guide: 'rebalancing', command: 'evenkeel placement plan' };
  if (first?.code === 'release_untried') {
    const hasFailed = check.findings?.some(({ fields }) => Number(fields['damped']) > 0) === true;
    return { ...planned, name: 'trial', severity: hasFailed ? 'risk' : 'planned' };
  }
  if (first?.code !== 'deploy') return undefined;
  const service = { text: 'See the service', href: `#/resource/${String(first.fields['resource'])}` };
  return { ...planned, view: second === undefined ? service : WORKERS };
}
