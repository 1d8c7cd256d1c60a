import type { JSX } from 'preact';
import { Advice, Figure } from '../ui/parts.tsx';
import { capitalized, counted, HARM, numberText, type Tone } from '../ui/text.ts';
import type { Preview } from './preview.ts';

type Outage = Preview['outages'][number];

/** A failover takes seconds. Any other outage lasts until data is copied, or until somebody acts. */
function toneOf({ endedBy, fromMs, untilMs }: Outage): Tone {
  return endedBy === 'failover' && untilMs === fromMs ? 'warn' : 'bad';
}

function verdictOf({ caused, failure, harmedBefore }: Preview): {
  readonly headline: string;
  readonly tone: Tone;
} {
  if (caused.some((outage) => toneOf(outage) === 'bad'))
    return { headline: 'Clients would be affected', tone: 'bad' };
  if (failure !== null) return { headline: failure.headline, tone: 'warn' };
  if (caused.length > 0) return { headline: 'Clients would wait for a failover', tone: 'warn' };
  if (harmedBefore > 0) return { headline: 'No further clients would be affected', tone: 'plain' };
  return { headline: 'Clients would be served throughout', tone: 'good' };
}

/** The verdict on a change: what clients notice on the way, and what does not get done. Other things to know follow it. */
export function WorstMoment({ preview }: { readonly preview: Preview }): JSX.Element {
  const { caused, failure, harmedBefore, notes } = preview;
  const { headline, tone } = verdictOf(preview);
  const harms = caused
    .toSorted((a, b) => HARM[toneOf(b)] - HARM[toneOf(a)])
    .map(({ text }) => capitalized(text));
  const failures = failure?.lines ?? [];
  const lines = [
    ...(tone === 'bad' ? [...harms, ...failures] : [...failures, ...harms]),
    ...(harmedBefore > 0
      ? [
          `Before this change, ${counted(harmedBefore, 'shard is not served or refuses', 'shards are not served or refuse')} appends already.`,
        ]
      : []),
  ];
  const paragraphs = (texts: readonly string[]): JSX.Element[] =>
    texts.map((text) => (
      <p key={text}>
        <Advice text={text.replaceAll('stream:', '')} />
      </p>
    ));
  return (
    <>
      <section class={`verdict ${tone}`} aria-label="The worst moment">
        <div>
          <h2>{headline}</h2>
          {paragraphs(lines)}
        </div>
      </section>
      {notes.length > 0 && (
        <section class="notice" aria-label="Also note">
          <strong>Also note</strong>
          {paragraphs(notes)}
        </section>
      )}
    </>
  );
}

/** Counts the shards that suffer a harm at some time, and those that still do at the end. */
export function HarmFigure(props: {
  readonly label: string;
  readonly harm: Outage['harm'];
  readonly preview: Preview;
}): JSX.Element {
  const outages = props.preview.outages.filter(({ harm }) => harm === props.harm);
  const count = (some: readonly Outage[]): string =>
    numberText(new Set(some.flatMap(({ shards }) => shards)).size);
  const tone = outages.some((outage) => toneOf(outage) === 'bad') ? 'bad' : outages.length > 0 && 'warn';
  return (
    <Figure label={props.label} value={count(outages)} tone={tone}>
      {outages.length === 0
        ? 'at any time'
        : `on the way; ${count(outages.filter(({ untilMs }) => untilMs === null))} at the end`}
    </Figure>
  );
}
