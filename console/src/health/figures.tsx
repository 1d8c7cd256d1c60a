import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { sum } from '../../../src/platform/sum.ts';
import { isGone, isMissed, isSilent, nounsOf, type BrokerItem } from '../brokers/state.ts';
import { byFleet } from '../brokers/reads.ts';
import { href } from '../data/route.ts';
import { lostText } from '../heat/cells.ts';
import { Figure } from '../ui/parts.tsx';
import { capitalized, counted, numberText } from '../ui/text.ts';
import type { Check } from './verdict.ts';

interface Props {
  readonly checks: readonly Check[];
  readonly shares: AdminResult<'placement.shares'>;
  readonly brokers: readonly BrokerItem[];
  readonly moves: number | undefined;
}

/** The tiles of the overview, in the order of their harm. Those about shards show the counts of the checks. */
export function Figures({ checks, shares, brokers, moves }: Props): JSX.Element {
  const { matches, outOfLevel, total } = shares;
  return (
    <dl class="figures">
      <ShardFigures checks={checks} placed={sum(total.counts)} />
      <BrokerFigure brokers={brokers} />
      <Figure
        label="Resources balanced"
        value={`${numberText(matches - outOfLevel)} of ${numberText(matches)}`}
        href={href('levels')}
      >
        {lostText(shares, brokers) ??
          (total.distance === 0 ? 'the totals are balanced' : 'the totals are not balanced')}
      </Figure>
      <Figure label="Moves" value={moves === undefined ? 'unknown' : numberText(moves)} href={href('plan')}>
        in flight
      </Figure>
    </dl>
  );
}

function ShardFigures({ checks, placed }: Pick<Props, 'checks'> & { readonly placed: number }): JSX.Element {
  const failing = (name: string): number => checks.find((check) => check.name === name)?.shards ?? 0;
  const unserved = failing('leaders');
  const refusing = failing('appends');
  const short = failing('copies');
  const scaledToZero = checks.flatMap(({ findings = [] }) =>
    findings.filter(({ code }) => code === 'scaled_to_zero'),
  );
  const unwanted = sum(scaledToZero.map(({ fields }) => Number(fields['shards'])));
  const unhealthy = href('shards', { unhealthy: 'yes' });
  const affected = href('shards', { affected: 'yes' });
  const refusals = refusing > 0 && (
    <Figure label="Refusing appends" value={numberText(refusing)} tone="bad" href={affected}>
      shards lack copies in sync, or stall
    </Figure>
  );
  if (!checks.some(({ name, unknown }) => name === 'leaders' && unknown !== true))
    return (
      <>
        <Figure label="Shards served" value="unknown" tone="warn" href={unserved > 0 ? affected : undefined}>
          {unserved > 0
            ? `${numberText(unserved)} of ${numberText(placed)} may not be`
            : `${numberText(placed)} are placed`}
        </Figure>
        {refusals}
      </>
    );
  return (
    <>
      {unserved > 0 ? (
        <Figure label="Shards not served" value={numberText(unserved)} tone="bad" href={affected}>
          of {numberText(Math.max(placed, unserved))}
        </Figure>
      ) : (
        <Figure
          label="Shards served"
          value={numberText(Math.max(0, placed - unwanted))}
          href={href('shards')}
        >
          {placed === 0
            ? 'there are none yet'
            : unwanted > 0
              ? 'the others are scaled to zero'
              : refusing > 0
                ? 'but not all take appends'
                : 'all of them'}
        </Figure>
      )}
      {refusals}
      {byFleet(true, short > 0) && (
        <Figure
          label="Shards that lack a copy"
          value={numberText(short)}
          tone={short > 0 && 'warn'}
          href={unhealthy}
        >
          {short === 0 ? 'every copy is in sync' : 'a copy is down or behind'}
        </Figure>
      )}
    </>
  );
}

/** A broker that is gone, and that nobody misses, does not count. */
function BrokerFigure({ brokers }: Pick<Props, 'brokers'>): JSX.Element {
  const counting = brokers.filter((broker) => !isGone(broker) || isMissed(broker));
  const missing = counting.filter((broker) => isGone(broker) || isSilent(broker));
  const zones = new Set(counting.flatMap(({ zone }) => zone ?? [])).size;
  const [first, second] = missing;
  const label = `${capitalized(nounsOf(brokers).many)} up`;
  if (brokers.some(({ connected }) => connected === null))
    return (
      <Figure label={label} value="unknown" tone="warn" href={href('brokers')}>
        only a Raft leader knows that
      </Figure>
    );
  const usual = zones === 0 ? 'no zones' : `in ${counted(zones, 'zone')}`;
  const names =
    missing.length > 2
      ? `${first?.id} and ${missing.length - 1} more`
      : `${first?.id}${second ? ` and ${second.id}` : ''}`;
  return (
    <Figure
      label={label}
      value={`${numberText(counting.length - missing.length)} of ${numberText(counting.length)}`}
      tone={missing.length > 0 && 'warn'}
      href={href(first && !second ? `broker/${first.id}` : 'brokers')}
    >
      {first ? `missing: ${names}` : usual}
    </Figure>
  );
}
