import { isOptional } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { call } from '../data/session.ts';
import type { Action } from '../ui/confirm.tsx';
import { costText, headline } from './moves.tsx';

type Offer = Action & { readonly verb: string };

const PAUSE: Offer = {
  verb: 'Pause',
  title: 'Pause placement',
  effect:
    'No drain, rebalance or re-replication starts until you resume. New shards are still placed, and lost leaders replaced.',
  command: ['placement', 'pause'],
  run: () => call('placement.pause', {}),
  done: 'Placement is paused.',
};

const RESUME: Offer = {
  verb: 'Resume',
  title: 'Resume placement',
  effect: 'Drains, rebalancing and re-replication go on.',
  command: ['placement', 'resume'],
  run: () => call('placement.resume', {}),
  done: 'Placement goes on.',
};

const REBALANCE: Offer = {
  verb: 'Rebalance',
  title: 'Make a new layout',
  effect:
    'The planner looks at the whole cluster again. Its moves start at once, unless the policy asks for approval.',
  command: ['placement', 'rebalance'],
  run: () => call('placement.rebalance', {}),
  done: 'A new layout is being made.',
};

/** Returns what an operator can do about a plan now. */
export function planActions(plan: AdminResult<'placement.plan'>): Offer[] {
  const { layout, pending, moves, paused } = plan;
  const always = paused ? RESUME : PAUSE;
  if (layout === null || pending !== null) return [always];
  const { id } = layout;
  const approve: Offer = {
    verb: 'Approve',
    title: `Approve layout ${id}`,
    effect: `${headline(moves, plan.minimumLeaderMoves)}. ${costText(moves)}${moves.some(({ sizeBytes }) => sizeBytes) ? ' That is by the sizes when the plan was read.' : ''}`,
    command: ['placement', 'approve', String(id)],
    run: () => call('placement.approve', { layout: id }),
    done: `Layout ${id} is approved.`,
  };
  const discard: Offer = {
    verb: 'Discard',
    title: `Discard layout ${id}`,
    effect:
      'The moves that only improve balance are given up until the next layout. Drains and re-replication go on.',
    command: ['placement', 'discard', String(id)],
    run: () => call('placement.discard', { layout: id }),
    done: `Layout ${id} is discarded.`,
  };
  const toCome = moves.filter(({ state }) => state !== 'in_flight');
  return [
    always,
    toCome.some(({ reason }) => isOptional(reason)) ? discard : REBALANCE,
    ...(toCome.some(({ state }) => state === 'awaits_approval') ? [approve] : []),
  ];
}
