import type { JSX } from 'preact';
import { WAITS } from '../../../placement/model/layout/plan.ts';
import { stopText } from '../../../placement/model/layout/stop.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { firstLines } from '../../../src/platform/text/lists.ts';
import { causesText } from '../../../src/views/causes.ts';
import { deployText } from '../../../src/views/deploys.ts';
import { postponementText } from '../../../src/views/postponement.ts';
import { durationText } from '../../../src/views/duration.ts';
import { byFleet, hasOnlyWorkers } from '../brokers/reads.ts';
import { readOf } from '../data/query.ts';
import { shardConcerns } from '../health/concerns.ts';
import { useChecks } from '../health/health.ts';
import { Advice, Badge, Empty, Prose } from '../ui/parts.tsx';
import { counted, numberText, withShortNames } from '../ui/text.ts';

export const PLACEMENT_STATUS = readOf('placement.status', {});

/** Any other sentence may quote a user, so its backticks mark nothing. */
const OWN_SENTENCES: ReadonlySet<string> = new Set(Object.values(WAITS));

type Status = AdminResult<'placement.status'>;

/** The layout under way: its cause, how far it is, and what it waits for. */
export function Progress({ status }: { readonly status: Status }): JSX.Element {
  const { layout, leaderMoves, copies } = status;
  const troubles = shardConcerns(useChecks()).flatMap(({ title }) => title ?? []);
  if (layout === null)
    return <Empty title="No layout yet">The first one follows once there are brokers and resources.</Empty>;
  return (
    <div class="body stack">
      <p class="row">
        <Phase status={status} hasTrouble={troubles.length > 0} />
        <span>
          <strong>Layout {layout.id}</strong>
          {layout.because.length > 0 && (
            <span class="muted"> · cause: {causesText(layout.because, hasOnlyWorkers())}</span>
          )}
        </span>
      </p>
      {leaderMoves.total > 0 && <Bar label={byFleet('Leader moves', 'Moves')} {...leaderMoves} />}
      {copies.total > 0 && <Bar label="Copies" {...copies} />}
      {status.bytes && (
        <>
          <Bar label="Data" {...status.bytes} format={bytesText} />
          <small>
            The total is by the sizes when the layout was made. A shard that has grown since takes more.
          </small>
        </>
      )}
      <ul class="notes">
        {notesOf(status, troubles).map((note) => (
          <li key={note}>
            <Advice text={note} />
          </li>
        ))}
        {status.waiting.map(({ count, reason, detail }) => (
          <li key={reason}>
            {numberText(count)} waiting:{' '}
            {OWN_SENTENCES.has(detail) ? (
              <Prose text={detail.replace('<layout>', String(layout.id))} />
            ) : (
              <Advice text={detail} />
            )}
          </li>
        ))}
      </ul>
    </div>
  );
}

function Phase({
  status: { paused, level, layout, waiting, pending, movesInFlight, leaderMoves, copies },
  hasTrouble,
}: {
  readonly status: Status;
  readonly hasTrouble: boolean;
}): JSX.Element {
  if (paused) return <Badge tone="plain">Paused</Badge>;
  if (waiting.some(({ reason }) => reason === 'awaits_approval'))
    return <Badge tone="plain">Awaits approval</Badge>;
  if (movesInFlight > 0) return <Badge tone="info">Moving</Badge>;
  if (layout?.discarded === true) return <Badge tone="plain">Discarded</Badge>;
  const isDone = leaderMoves.done >= leaderMoves.total && copies.done >= copies.total;
  return (level || (isDone && !pending)) && waiting.length === 0 ? (
    <Badge tone={hasTrouble ? 'plain' : 'good'}>Finished</Badge>
  ) : (
    <Badge tone="plain">Waiting</Badge>
  );
}

/** The most notes of one kind. */
const MAX_ALIKE = 2;

type BarProps = Status['copies'] & { readonly label: string; readonly format?: (amount: number) => string };

export function Bar({ label, done, total, format = numberText }: BarProps): JSX.Element {
  return (
    <label class="bar">
      <span>{label}</span>
      <progress value={done} max={total} />
      <span class="number">
        {format(done)} of {format(total)}
      </span>
    </label>
  );
}

function notesOf(
  {
    layout,
    level,
    pending,
    planningForMs,
    postponed,
    movesInFlight,
    timeLeftMs,
    waiting,
    stops = [],
    later,
    deploys = [],
  }: Status,
  troubles: readonly string[],
): string[] {
  const but = troubles.length === 0 ? '' : `, but ${troubles.map(uncapitalized).join(', and ')}`;
  const timeLeft =
    timeLeftMs === null ? 'the time left is not known yet' : `about ${durationText(timeLeftMs)} to go`;
  return [
    ...(level && waiting.length === 0 ? [`Every shard is where the layout wants it${but}.`] : []),
    ...(layout?.load
      ? [
          `By the loads when it was made, it takes the busiest broker from ${layout.load.before.toFixed(2)} to ${layout.load.after.toFixed(2)} times its bound of load.`,
        ]
      : []),
    ...(movesInFlight > 0 ? [`${counted(movesInFlight, 'move')} in flight, ${timeLeft}.`] : []),
    ...(planningForMs === undefined
      ? []
      : [`A new layout is being computed, for ${durationText(planningForMs)} so far.`]),
    ...(postponed ? [`The next layout waits ${postponementText(postponed)}.`] : []),
    ...(pending && planningForMs === undefined && postponed === undefined
      ? [
          `The next layout comes in ${durationText(pending.inMs)}: ${causesText(pending.because, hasOnlyWorkers())}.`,
        ]
      : []),
    ...deploys.map((deploy) => withShortNames(deployText(deploy))),
    ...firstLines(
      stops.map((stop) => stopText(stop)),
      MAX_ALIKE,
    ),
    ...firstLines(
      later.map(({ inMs, detail }) => `In ${durationText(inMs)}: ${detail}`),
      MAX_ALIKE,
    ),
  ];
}

function uncapitalized(title: string): string {
  return title.charAt(0).toLowerCase() + title.slice(1);
}
