import { WAITS } from '../../../../placement/model/layout/plan.ts';
import { stopText } from '../../../../placement/model/layout/stop.ts';
import type { AdminClient } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { Session } from '../../framework/cluster-command.ts';
import { unlessDenied } from '../../framework/denied.ts';
import { paint } from '../../framework/output/colour.ts';
import type { View } from '../../framework/output/output.ts';

const MOST_STOPS = 5;

/** Returns whether all moves are paused, and lines about every kind of pause and cancellation. */
async function pausesOf(
  client: AdminClient,
  consistency: 'local' | 'linearizable' = 'local',
): Promise<{ paused: boolean; lines: string[] }> {
  const { policy, stops = [] } = await client.call('placement.policy.get', { consistency });
  const lines = [...(policy.paused ? [WAITS.paused] : []), ...stops.slice(0, MOST_STOPS).map(stopText)];
  if (stops.length > MOST_STOPS)
    lines.push(`\`evenkeel placement status\` lists ${stops.length - MOST_STOPS} more`);
  return { paused: policy.paused, lines };
}

/** Adds the pauses to a view that people open when they wonder why nothing moves. */
export async function withPause(client: AdminClient, view: View): Promise<View> {
  const pauses = await pausesOf(client).catch(unlessDenied);
  if (pauses === null) return view;
  const { paused, lines } = pauses;
  const ending = lines.length === 0 ? '' : `\n\n${lines.map((line) => paint('warning', line)).join('\n')}`;
  return { ...view, data: { ...view.data, paused }, text: (wide) => view.text(wide) + ending };
}

/**
 * Warns after a write of any pause that may keep its moves from starting. The write has succeeded, so this
 * never fails the command.
 */
export async function warnOfPauses({
  client,
  environment,
}: Pick<Session, 'client' | 'environment'>): Promise<void> {
  try {
    for (const line of (await pausesOf(client, 'linearizable')).lines) environment.note(`warning: ${line}\n`);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
  }
}
