import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import { BROKERS, COPY_TOTALS, LOADS, useBrokers } from '../brokers/reads.ts';
import { both, readOf, useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { mayOperate, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { planActions } from '../plan/actions.ts';
import { MoveCatchUps } from '../plan/catch-ups.tsx';
import { COMPARED_STREAMS, Comparison, type Side, type Sides } from '../plan/comparison.tsx';
import { FindingsCard } from '../plan/findings.tsx';
import { loadMeasure, sizeMeasure } from '../plan/measures.ts';
import { costText, headline, MoveList, MovesByReason } from '../plan/moves.tsx';
import { POLICY, PolicyCard } from '../plan/policy.tsx';
import { PriceCards } from '../plan/price.tsx';
import { PLACEMENT_STATUS, Progress } from '../plan/progress.tsx';
import { mostMoved, sidesOf } from '../plan/sides.ts';
import { Confirm, type Action } from '../ui/confirm.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty, Loading, Page } from '../ui/parts.tsx';
import { RoleNote } from '../ui/role-note.tsx';
import { timeText } from '../ui/text.ts';

export const PLAN = readOf('placement.plan', { omitZeros: true, omitRivals: true });
/** Without the plan itself, which only a small cluster reads ahead. */
export const PLAN_READS = [PLACEMENT_STATUS, COPY_TOTALS, BROKERS, POLICY];

type Planned = AdminResult<'placement.plan'>;

export function Plan(): JSX.Element {
  const plan = useQuery(...PLAN);
  const status = useQuery(...PLACEMENT_STATUS);
  const isOperator = mayOperate(useStore(session));
  // The action is kept as it was offered, so that an approval names the layout that the operator has seen.
  const [asked, setAsked] = useState<Action | null>(null);
  const offered = plan.data && isOperator ? planActions(plan.data) : [];
  // An approval removes the button that had the focus.
  useEffect(() => {
    if (document.activeElement === document.body)
      document.querySelector('main')?.focus({ preventScroll: true });
  }, [offered.length, asked]);
  return (
    <Page
      title="Plan"
      lead="Every move that is still to come, and where it leads."
      aside={offered.map(({ verb, ...action }, place) => (
        // A button that turns into its opposite stays the same element, and so keeps the focus.
        <button
          key={place}
          type="button"
          class={verb === 'Approve' ? 'primary' : ''}
          onClick={() => setAsked(action)}
        >
          {verb}
        </button>
      ))}
    >
      <RoleNote acts="approve, discard or pause moves" />
      <Loaded query={both(plan, status)}>
        {([found, progress]) => (
          <>
            {found.paused && found.moves.length > 0 && (
              <p class="notice">
                Placement is paused, so these moves wait. Resume it to let them start, or to approve them if
                the policy asks for that.
              </p>
            )}
            <Outlook plan={found} />
            <div class="halves">
              <Card title="Layout">
                <Progress status={progress} />
              </Card>
              {found.moves.length > 0 && (
                <Card title="Moves by reason">
                  <MovesByReason moves={found.moves} />
                </Card>
              )}
            </div>
            {progress.movesInFlight > 0 && <MoveCatchUps />}
            {found.layout && (found.moves.length > 0 || found.layout.deferred) && (
              <PriceCards layout={found.layout} />
            )}
            <FindingsCard findings={found} />
            {found.moves.length > 0 && (
              <Card title="Every move">
                <MoveList moves={found.moves} />
              </Card>
            )}
          </>
        )}
      </Loaded>
      <PolicyCard />
      {asked && <Confirm action={asked} onClose={() => setAsked(null)} />}
    </Page>
  );
}

function Outlook({ plan }: { readonly plan: Planned }): JSX.Element {
  const resources = mostMoved(plan).join();
  const leaders = useQuery(
    'placement.shares',
    resources === '' ? { limit: 0 } : { resources, limit: COMPARED_STREAMS },
  );
  const copies = useQuery(...COPY_TOTALS);
  const brokers = useBrokers();
  const readAtMs = useMemo(Date.now, [plan]);
  // Moves finish and shards grow between two plans.
  const age = ` As of ${timeText(readAtMs)}.`;
  const preview = plan.pending === null ? '' : 'This is a preview: more events may change it. ';
  const note =
    (plan.planningForMs ?? plan.postponed) === undefined
      ? preview
      : 'This layout stands until the next one is computed. ';
  return (
    <Card
      title={headline(plan.moves, plan.minimumLeaderMoves)}
      aside={<span class="muted">{note + costText(plan.moves) + age}</span>}
    >
      {plan.moves.length === 0 ? (
        <Empty title="No move is planned">
          <a href={href('what-if')}>See what a change would move</a>
        </Empty>
      ) : (
        <Loaded query={both(both(leaders, copies), brokers)}>
          {([shares, { items }]) => {
            const sides = sidesOf(plan, ...shares, items);
            return sides ? <Measured plan={plan} sides={sides} /> : <Loading />;
          }}
        </Loaded>
      )}
    </Card>
  );
}

/** Adds the sizes to both sides, and the loads if the plan has them. */
function Measured({ plan, sides }: { readonly plan: Planned; readonly sides: Sides }): JSX.Element {
  const { bytesTotal = {}, bytesAfterMoves = bytesTotal, loadTotal } = plan.levels;
  const tolerance = useQuery(...POLICY).data?.policy.sizeTolerance ?? null;
  const { before, after, more } = sides;
  const sized = {
    more,
    before: { ...before, size: sizeMeasure(before.brokers, Object.entries(bytesTotal), tolerance) },
    after: { ...after, size: sizeMeasure(after.brokers, Object.entries(bytesAfterMoves), tolerance) },
  };
  return loadTotal ? <WithLoads plan={plan} sides={sized} /> : <Comparison {...sized} />;
}

/** The bounds come from another read. They follow from the sum of all loads, which no move changes. */
function WithLoads({ plan, sides }: { readonly plan: Planned; readonly sides: Sides }): JSX.Element {
  const { brokers, tolerance = null } = useQuery(...LOADS).data?.load ?? {};
  const withLoads = (side: Side, loads: Readonly<Record<string, number>> = {}): Side => {
    const byId = new Map(Object.entries(loads));
    const rows = brokers?.map((row) => ({ ...row, load: byId.get(row.broker) ?? 0 }));
    return { ...side, load: loadMeasure(side.brokers, rows, tolerance) };
  };
  return (
    <Comparison
      more={sides.more}
      before={withLoads(sides.before, plan.levels.loadTotal)}
      after={withLoads(sides.after, plan.levels.loadAfterMoves)}
    />
  );
}
