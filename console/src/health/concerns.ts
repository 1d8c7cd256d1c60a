// Finds what health says about the subject of a page, so that no page reassures while a check fails for what it shows.
import { SHARD_CAUSE_CODES } from '../../../placement/model/index.ts';
import { verdictOf, type Check, type Finding } from './verdict.ts';

type Fact = NonNullable<Check['findings']>[number];

/** The checks that count shards which are not served, refuse appends or lack a copy. */
const OF_SHARDS: ReadonlySet<string> = new Set(['leaders', 'appends', 'copies']);
/** The broker in such a fact may be sound. A cause names a shard's leader only as an example. */
const NO_BLAME: ReadonlySet<string> = new Set([...SHARD_CAUSE_CODES, 'broker_stopping', 'broker_checking']);

/** What a page shows. */
export interface Subject {
  readonly resource?: string | undefined;
  readonly brokers?: readonly string[];
}

/** Returns the failing checks that name the resource or one of the brokers, the worst first. */
export function concernsOf(checks: readonly Check[], { resource, brokers = [] }: Subject): Finding[] {
  const isAbout = ({ code, fields }: Fact): boolean =>
    (resource !== undefined && fields['resource'] === resource) ||
    (!NO_BLAME.has(code) && brokers.some((id) => fields['broker'] === id));
  // The findings that a long list leaves out may be about any subject of their kind.
  const mayBeAbout = ({ code, fields }: Fact): boolean =>
    (resource !== undefined && 'resource' in fields) ||
    (brokers.length > 0 && !NO_BLAME.has(code) && 'broker' in fields);
  return failing(checks).filter(({ findings = [], moreFindings }) =>
    findings.some(moreFindings === undefined ? isAbout : mayBeAbout),
  );
}

/** Returns the failing checks that count shards, the worst first. */
export function shardConcerns(checks: readonly Check[]): Finding[] {
  return failing(checks).filter(isOfShards);
}

export function isOfShards({ name }: Pick<Check, 'name'>): boolean {
  return OF_SHARDS.has(name);
}

/** Returns the facts with this code. */
export function factsOf(checks: readonly Check[], code: string): Fact['fields'][] {
  return checks.flatMap(({ findings = [] }) =>
    findings.flatMap((fact) => (fact.code === code ? [fact.fields] : [])),
  );
}

function failing(checks: readonly Check[]): Finding[] {
  return verdictOf(checks).findings.filter(({ ok }) => !ok);
}
