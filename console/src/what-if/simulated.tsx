import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { durationText } from '../../../src/views/duration.ts';
import { byFleet } from '../brokers/reads.ts';
import { asCallError } from '../data/rpc.ts';
import { call, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { COMPARED_STREAMS, Comparison } from '../plan/comparison.tsx';
import { FindingsCard } from '../plan/findings.tsx';
import { costText, MoveList, MovesByReason } from '../plan/moves.tsx';
import { ignoreSecondClick } from '../ui/clicks.ts';
import { Card, Figure } from '../ui/parts.tsx';
import { counted, numberText, timeText } from '../ui/text.ts';
import type { Preview, Question } from './preview.ts';
import type { Answer, Progress } from './worker.ts';
import { HarmFigure, WorstMoment } from './worst-moment.tsx';

interface Answered {
  readonly question: string;
  readonly askedAtMs: number;
  readonly answer: Answer | { readonly isCancelled: true };
}

/** Simulates events on the cluster as it is now, and shows the plan. It does not follow later changes by itself. */
export function Simulated({ events }: Pick<Question, 'events'>): JSX.Element {
  const [askedAtMs, setAskedAtMs] = useState(Date.now);
  const [answered, setAnswered] = useState<Answered | null>(null);
  const question = JSON.stringify(events);
  const [steps, setSteps] = useState(0);
  const running = useRef<AbortController>(null);
  useEffect(() => {
    const controller = new AbortController();
    running.current = controller;
    setSteps(0);
    ask(events, controller.signal, setSteps)
      .catch((error: unknown): Answer => ({ refusal: asCallError(error).message }))
      .then(
        (answer) => controller.signal.aborted || setAnswered({ question, askedAtMs, answer }),
        reportError,
      );
    return () => controller.abort();
  }, [question, askedAtMs]);
  // The last answer to the same question stays while the next is made.
  const answer = answered?.question === question ? answered.answer : null;

  // An attempt that ended with the connection is repeated on the next one.
  const isConnected = useStore(session).link !== 'lost';
  useEffect(() => {
    if (isConnected && answer !== null && 'refusal' in answer) setAskedAtMs(Date.now());
  }, [isConnected]);

  const cancel = (): void => {
    running.current?.abort();
    setAnswered({ question, askedAtMs, answer: { isCancelled: true } });
  };
  const isPlanning = answered?.askedAtMs !== askedAtMs || answer === null;
  const hasFailed = !isPlanning && 'refusal' in answer;
  return (
    <>
      <p class={`notice row apart ${hasFailed ? 'bad' : ''}`} onClickCapture={ignoreSecondClick}>
        <span role={hasFailed ? 'alert' : 'status'} class="row">
          {isPlanning ? (
            <Wait key={`${question} ${askedAtMs}`} steps={steps} />
          ) : (
            outcomeText(answer, askedAtMs)
          )}
        </span>
        {/* A button that turns into its opposite stays the same element, and so keeps the focus. */}
        <button type="button" onClick={isPlanning ? cancel : () => setAskedAtMs(Date.now())}>
          {isPlanning ? 'Stop planning' : 'Plan again'}
        </button>
      </p>
      {answer !== null && 'preview' in answer && <Result preview={answer.preview} />}
    </>
  );
}

function outcomeText(answer: Answered['answer'], askedAtMs: number): string {
  if ('isCancelled' in answer) return 'The preview is cancelled.';
  if ('refusal' in answer) return `This cannot be planned: ${answer.refusal}`;
  return `As of ${timeText(askedAtMs)}, with any moves that were due anyway.`;
}

/** Says how long the planner has been at work, and how far it is. Nobody knows beforehand how many steps it will take. */
function Wait({ steps }: Progress): JSX.Element {
  const [seconds, setSeconds] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setSeconds((last) => last + 1), 1_000);
    return () => clearInterval(timer);
  }, []);
  return (
    <>
      <span>Planning…</span>
      {seconds > 0 && (
        <span class="muted" aria-live="off">
          {durationText(1_000 * seconds)} so far{steps > 0 && `, ${counted(steps, 'step')} simulated`}
        </span>
      )}
    </>
  );
}

async function ask(
  events: Question['events'],
  signal: AbortSignal,
  onSteps: (steps: number) => void,
): Promise<Answer> {
  const { cluster } = await call('export', { consistency: 'local', version: 2 });
  signal.throwIfAborted();
  const worker = new Worker(new URL('./worker.ts', import.meta.url), { type: 'module' });
  signal.addEventListener('abort', () => worker.terminate());
  worker.postMessage({ cluster, events, streams: COMPARED_STREAMS } satisfies Question, {});
  return new Promise<Answer>((resolve, reject) => {
    worker.addEventListener('message', ({ data }: MessageEvent<Answer | Progress>) =>
      'steps' in data ? onSteps(data.steps) : resolve(data),
    );
    worker.addEventListener('error', () => reject(new Error('the planner did not start; reload the page')));
  }).finally(() => worker.terminate());
}

function Result({ preview }: { readonly preview: Preview }): JSX.Element {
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
        <Figure label={byFleet('Promotions', 'Failovers')} value={numberText(promotions)}>
          {byFleet('of followers, for lost leaders', 'for lost owners')}
        </Figure>
        <Figure label={byFleet('Leader moves', 'Moves')} value={numberText(preview.leaderMoves)}>
          {preview.leaderMoves === preview.minimumLeaderMoves ? 'the proven minimum' : 'orderly hand-overs'}
        </Figure>
        {byFleet(true, copyMoves > 0) && (
          <Figure label="Copy moves" value={numberText(copyMoves)}>
            {notes.join('; ') || 'of followers'}
          </Figure>
        )}
        {preview.load && (
          <Figure label={byFleet('Busiest broker', 'Busiest worker')} value={preview.load.after.toFixed(2)}>
            times its bound; now {preview.load.before.toFixed(2)}
          </Figure>
        )}
      </dl>
      <Card title="Now and after" aside={<span class="muted">{costText(moves)}</span>}>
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
