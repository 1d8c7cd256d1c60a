import type { JSX } from 'preact';
import { Figure, Sentence } from '../ui/parts.tsx';
import { capitalized, HARM, numberText, type Tone } from '../ui/text.ts';
import type { Preview } from './preview.ts';

type Outage = Preview['outages'][number];

/** A failover takes seconds. Any other outage lasts until data is copied, or until somebody acts. */
function toneOf({ endedBy, fromMs, untilMs }: Outage): Tone {
  return endedBy === 'failover' && untilMs === fromMs ? 'warn' : 'bad';
}

/** The verdict on a change: what clients notice on the way, and what does not get done. */
export function WorstMoment({ preview: { outages, warnings } }: { readonly preview: Preview }): JSX.Element {
  const isHarmful = outages.some((outage) => toneOf(outage) === 'bad');
  const isCalm = outages.length + warnings.length === 0;
  const lines = outages
    .toSorted((a, b) => HARM[toneOf(b)] - HARM[toneOf(a)])
    .map(({ text }) => capitalized(text));
  let headline = isCalm ? 'Clients would be served throughout' : 'Clients would wait for a failover';
  if (warnings.length > 0) headline = 'This would not work as intended';
  if (isHarmful) headline = 'Clients would be affected';
  return (
    <section class={`verdict ${isHarmful ? 'bad' : isCalm ? 'good' : 'warn'}`} aria-label="The worst moment">
      <div>
        <h2>{headline}</h2>
        {(isHarmful ? [...lines, ...warnings] : [...warnings, ...lines]).map((line) => (
          <p key={line}>
            <Sentence text={line.replaceAll('stream:', '')} />
          </p>
        ))}
      </div>
    </section>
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
