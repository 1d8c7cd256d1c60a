import { amountText } from '../../commands/placement/load-text.ts';
import type { Tone } from '../../framework/output/colour.ts';
import { barText } from '../../framework/output/progress.ts';
import type { Frame } from './frame.ts';

/** Returns a line for each broker, with a bar of its load. There is none unless the scene has load. */
export function loadBars({ load }: Frame): { text: string; tone: Tone }[] {
  if (load === undefined) return [];
  const { before, now } = load;
  const most = Math.max(1, ...[...before.brokers, ...now.brokers].map((row) => row.load));
  const width = Math.max(...now.brokers.map(({ broker }) => broker.length));
  return now.brokers.map(({ broker, load: amount, ratio }) => {
    const first = before.brokers.find((row) => row.broker === broker)?.load ?? 0;
    return {
      text: `${broker.padEnd(width)}  ${barText(amount, most)}  ${amountText(first)} → ${amountText(amount)}`,
      tone: (ratio ?? 0) > 1 + (now.tolerance ?? 0) / 100 ? 'bad' : 'good',
    };
  });
}

/** Returns `b1 has 2.00 times its bound`, or `null` unless the scene has load. */
export function busiestText({ load }: Frame): string | null {
  const busiest = load?.now.busiest;
  return busiest ? `${busiest.broker} has ${busiest.ratio.toFixed(2)} times its bound` : null;
}
