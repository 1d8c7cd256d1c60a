import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import { both, useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { mayOperate, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { planActions } from '../plan/actions.ts';
import { COMPARED_STREAMS, Comparison } from '../plan/comparison.tsx';
import { FindingsCard } from '../plan/findings.tsx';
import { costText, headline, MoveList, MovesByReason } from '../plan/moves.tsx';
import { Progress } from '../plan/progress.tsx';
import { sidesOf } from '../plan/sides.ts';
import { Confirm, type Action } from '../ui/confirm.tsx';
import { Card, Empty, Loaded, Loading, Page } from '../ui/parts.tsx';
import { Simulated } from '../what-if/simulated.tsx';

export function Plan(): JSX.Element {
  const plan = useQuery('placement.plan', { omitZeros: true });
  const status = useQuery('placement.status', {});
  const isOperator = mayOperate(useStore(session));
  // The action is kept as it was offered, so that an approval names the layout that the operator has seen.
  const [asked, setAsked] = useState<Action | null>(null);
  const offered = plan.data && isOperator ? planActions(plan.data) : [];
  return (
    <Page
      title="Plan"
      lead="Every move that is still to come, and where it leads."
      aside={offered.map(({ verb, ...action }) => (
        <button
          key={verb}
          type="button"
          class={verb === 'Approve' ? 'primary' : ''}
          onClick={() => setAsked(action)}
        >
          {verb}
        </button>
      ))}
    >
      <Loaded query={both(plan, status)}>
        {([found, progress]) => (
          <>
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
            <FindingsCard findings={found} />
            {found.moves.length > 0 && (
              <Card title="Every move">
                <MoveList moves={found.moves} />
              </Card>
            )}
          </>
        )}
      </Loaded>
      {asked && <Confirm action={asked} onClose={() => setAsked(null)} />}
    </Page>
  );
}

function Outlook({ plan }: { readonly plan: AdminResult<'placement.plan'> }): JSX.Element {
  const leaders = useQuery('placement.shares', { limit: COMPARED_STREAMS });
  const copies = useQuery('placement.shares', { by: 'copies', limit: 0 });
  const brokers = useQuery('broker.list', {});
  const note = plan.pending === null ? '' : 'This is a preview: more events may change it. ';
  const isFile = useStore(session).identity?.file !== null;
  const placesShards = plan.steps.some(({ step }) => step === 'place');
  // The moves leave out new shards. A cluster places those at once, but in a file they stay without a place.
  if (isFile && placesShards && plan.moves.length === 0)
    return (
      <>
        <p class="notice">The file has shards without a place. This is where they would go.</p>
        <Simulated events={[]} />
      </>
    );
  return (
    <Card
      title={headline(plan.moves, plan.minimumLeaderMoves)}
      aside={<span class="muted">{note + costText(plan.moves)}</span>}
    >
      {plan.moves.length === 0 ? (
        <Empty title="No move is planned">
          <a href={href('what-if')}>See what a change would move</a>
        </Empty>
      ) : (
        <Loaded query={both(both(leaders, copies), brokers)}>
          {([shares, { items }]) => {
            const sides = sidesOf(plan, ...shares, items);
            return sides ? <Comparison {...sides} /> : <Loading />;
          }}
        </Loaded>
      )}
    </Card>
  );
}
