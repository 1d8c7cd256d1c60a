import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { href } from '../data/route.ts';
import { labelsOf } from '../heat/labels.ts';
import { counted } from '../ui/text.ts';
import type { Journey, TimeLine } from './time-line.ts';

const LANE_PX = 36;
/** The axis, the Raft terms and the cluster's events come before the brokers. */
const HEAD_LANES = ['', 'Raft', 'Cluster'];
/** One event may stand for thousands of promotions, which would all be the same line. */
const MAX_JOURNEYS = 2_000;

/** The style of each outcome. */
const CLASSES: Readonly<Record<Journey['outcome'], string>> = {
  'finished move': 'finished',
  open: 'open',
  'given up': 'failed',
  failover: 'promoted',
};

/** Draws each move as a line from the lane of its source to the lane of its destination. */
export function Lanes({ line }: { readonly line: TimeLine }): JSX.Element {
  const { brokers, journeys, marks, terms, ticks } = line;
  const lanes = new Map(brokers.map((id, i) => [id, HEAD_LANES.length + i]));
  const height = (HEAD_LANES.length + brokers.length) * LANE_PX;
  const middle = (lane: number): number => (lane + 0.5) * LANE_PX;
  const y = (broker: string | null): number => middle(lanes.get(broker ?? '') ?? HEAD_LANES.length - 1);
  const x = (at: number): string => `${2 + 92 * at}%`;
  const view = useRef<HTMLDivElement>(null);
  // Where the line does not fit, it opens at its newest end.
  useLayoutEffect(() => view.current?.scrollTo({ left: view.current.scrollWidth }), []);
  const labels = labelsOf(brokers);
  return (
    <>
      <div
        ref={view}
        class="lanes scroll"
        role="group"
        aria-label="Lanes of the brokers"
        tabIndex={0}
        style={{ '--lane': `${LANE_PX}px` }}
      >
        <div class="names">
          {HEAD_LANES.map((name) => (
            <span key={name}>{name}</span>
          ))}
          {brokers.map((broker, i) => (
            <a key={broker} href={href('history', { broker })} title={broker}>
              {labels[i]}
            </a>
          ))}
        </div>
        <svg
          height={height}
          role="img"
          aria-label={`${counted(journeys.length, 'move')} in time; the list below has each`}
        >
          {ticks.map(({ at, text }) => (
            <g key={at} class="tick">
              <line x1={x(at)} x2={x(at)} y1={LANE_PX - 6} y2={height} />
              <text x={x(at)} y={middle(0)} dx={-3}>
                {text}
              </text>
            </g>
          ))}
          {[null, ...brokers].map((broker) => (
            <line key={broker} class="lane" x1="0" x2="100%" y1={y(broker)} y2={y(broker)} />
          ))}
          {terms.map(({ start, end, text }) => (
            <svg
              key={text}
              class="term"
              x={x(start)}
              y={middle(1) - 11}
              width={`${92 * (end - start) + (end === 1 ? 5 : 0)}%`}
              height={22}
            >
              <title>{text}</title>
              <rect width="100%" height="100%" rx={4} />
              <text x={8} y={11}>
                {text}
              </text>
            </svg>
          ))}
          {journeys.slice(-MAX_JOURNEYS).map(({ from, to, start, end, outcome, text }, i) => (
            <g key={i} class={`journey ${CLASSES[outcome]}`}>
              <title>{text}</title>
              <line x1={x(start)} x2={x(end)} y1={y(from)} y2={y(to)} />
              <circle cx={x(end)} cy={y(to)} r={3.5} />
            </g>
          ))}
          {marks.map(({ broker, at, text }, i) => (
            <svg key={i} class="mark" x={x(at)} y={y(broker)}>
              <title>{text}</title>
              <path d="M0-6 6 0 0 6-6 0z" />
            </svg>
          ))}
        </svg>
      </div>
      <footer class="row apart">
        <ul class="legend">
          {Object.entries(CLASSES).map(([outcome, name]) => (
            <li key={outcome}>
              <svg class={`journey ${name}`} width={30} height={10} aria-hidden="true">
                <line x1={0} x2={24} y1={5} y2={5} />
                <circle cx={24} cy={5} r={3.5} />
              </svg>
              {outcome === 'open' ? 'no end in these events' : outcome}
            </li>
          ))}
          <li>
            <svg class="mark" width={12} height={12} viewBox="-6 -6 12 12" aria-hidden="true">
              <path d="M0-6 6 0 0 6-6 0z" />
            </svg>
            event
          </li>
        </ul>
        <span class="muted">Quiet times are drawn shorter.</span>
      </footer>
    </>
  );
}
