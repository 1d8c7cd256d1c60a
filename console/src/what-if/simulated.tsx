import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { durationText } from '../../../src/views/duration.ts';
import { asCallError } from '../data/rpc.ts';
import { call, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { COMPARED_STREAMS, Comparison } from '../plan/comparison.tsx';
import { FindingsCard } from '../plan/findings.tsx';
import { costText, MoveList, MovesByReason } from '../plan/moves.tsx';
import { Card, Figure, Loading } from '../ui/parts.tsx';
import { counted, numberText, timeText } from '../ui/text.ts';
import type { Preview, Question } from './preview.ts';
import type { Answer } from './worker.ts';
import { HarmFigure, WorstMoment } from './worst-moment.tsx';

interface Answered {
  readonly question: string;
  readonly askedAtMs: number;
  readonly answer: Answer;
}

/** Simulates events on the cluster as it is now, and shows the plan. It does not follow later changes by itself. */
export function Simulated({ events }: Pick<Question, 'events'>): JSX.Element {
  const [askedAtMs, setAskedAtMs] = useState(Date.now);
  const [answered, setAnswered] = useState<Answered | null>(null);
  const question = JSON.stringify(events);
  useEffect(() => {
    const controller = new AbortController();
    ask(events, controller.signal)
      .catch((error: unknown): Answer => ({ refusal: asCallError(error).message }))
      .then(
        (answer) => controller.signal.aborted || setAnswered({ question, askedAtMs, answer }),
        reportError,
      );
    return () => controller.abort();
  }, [question, askedAtMs]);
  // The last answer to the same question stays while the next is made, so that its button keeps the focus.
  const answer = answered?.question === question ? answered.answer : null;

  // An attempt that ended with the connection is repeated on the next one.
  const isConnected = useStore(session).link !== 'lost';
  useEffect(() => {
    if (isConnected && answer !== null && 'refusal' in answer) setAskedAtMs(Date.now());
  }, [isConnected]);

  if (answer === null) return <Loading text="Planning…" />;
  const again = (
    <button type="button" onClick={() => setAskedAtMs(Date.now())}>
      {answered?.askedAtMs === askedAtMs ? 'Plan again' : 'Planning…'}
    </button>
  );
  if ('preview' in answer) return <Result preview={answer.preview} again={again} />;
  return (
    <p class="notice bad row apart" role="alert">
      This cannot be planned: {answer.refusal} {again}
    </p>
  );
}

async function ask(events: Question['events'], signal: AbortSignal): Promise<Answer> {
  const { cluster } = await call('export', { consistency: 'local', version: 2 });
  signal.throwIfAborted();
  const worker = new Worker(new URL('./worker.ts', import.meta.url), { type: 'module' });
  signal.addEventListener('abort', () => worker.terminate());
  worker.postMessage({ cluster, events, streams: COMPARED_STREAMS } satisfies Question, {});
  return new Promise<Answer>((resolve, reject) => {
    worker.addEventListener('message', ({ data }: MessageEvent<Answer>) => resolve(data));
    worker.addEventListener('error', () => reject(new Error('the planner did not start; reload the page')));
  }).finally(() => worker.terminate());
}

function Result({ preview, again }: { readonly preview: Preview; readonly again: JSX.Element }): JSX.Element {
  const plannedAtMs = useMemo(Date.now, [preview]);
  const { moves, promotions, copyMoves, findings } = preview;
  const unapproved = findings.waiting.filter(({ reason }) => reason === 'awaits_approval').length;
  const forLeaders = moves.filter(({ role, copies }) => role === 'leader' && copies).length;
  const notes = [
    ...(promotions > 0 && copyMoves > 0 ? [`begin within ${durationText(preview.waitMs)}`] : []),
    ...(forLeaders > 0
      ? [`${counted(forLeaders, 'leader move needs', 'leader moves need')} a new copy too`]
      : []),
  ];
  return (
    <>
      <WorstMoment preview={preview} />
      {!preview.settled && (
        <p class="notice warn">The cluster had not come to rest when the simulation ended.</p>
      )}
      {unapproved > 0 && (
        <p class="notice">
          The moves of {counted(unapproved, 'more shard')} would wait for approval, and are not shown.
        </p>
      )}
      <dl class="figures">
        <HarmFigure label="Shards not served" harm="unserved" preview={preview} />
        {preview.outages.some(({ harm }) => harm === 'refuses_appends') && (
          <HarmFigure label="Refusing appends" harm="refuses_appends" preview={preview} />
        )}
        <Figure label="Promotions" value={numberText(promotions)}>
          of followers, for lost leaders
        </Figure>
        <Figure label="Leader moves" value={numberText(preview.leaderMoves)}>
          {preview.leaderMoves === preview.minimumLeaderMoves ? 'the proven minimum' : 'orderly hand-overs'}
        </Figure>
        <Figure label="Copy moves" value={numberText(copyMoves)}>
          {notes.join('; ') || 'of followers'}
        </Figure>
        {preview.load && (
          <Figure label="Busiest broker" value={preview.load.after.toFixed(2)}>
            times its bound; now {preview.load.before.toFixed(2)}
          </Figure>
        )}
      </dl>
      <Card
        title="Now and after"
        aside={
          <span class="row muted">
            {costText(moves)} As of {timeText(plannedAtMs)}, with any moves that were due anyway. {again}
          </span>
        }
      >
        <Comparison {...preview.sides} />
      </Card>
      <FindingsCard findings={findings} />
      {moves.length > 0 && (
        <>
          <Card title="Moves by reason">
            <MovesByReason moves={moves} />
          </Card>
          <Card title="Every move">
            <MoveList moves={moves} />
          </Card>
        </>
      )}
    </>
  );
}
