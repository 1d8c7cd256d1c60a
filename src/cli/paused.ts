import { WAITS } from '../../placement/model/plan.ts';
import type { AdminClient } from '../client/index.ts';
import { paint } from './colour.ts';
import type { View } from './output.ts';

export async function isPaused(client: AdminClient): Promise<boolean> {
  return (await client.call('placement.policy.get', { consistency: 'local' })).policy.paused;
}

/** Adds the pause to a view that people open when they wonder why nothing moves. */
export async function withPause(client: AdminClient, view: View): Promise<View> {
  const paused = await isPaused(client);
  const ending = paused ? `\n\n${paint('warning', WAITS.paused)}` : '';
  return { ...view, data: { ...view.data, paused }, text: (wide) => view.text(wide) + ending };
}
