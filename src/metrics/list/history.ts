import { HISTORY_EVENTS } from '../../state/index.ts';
import { counter, gauge, onLeaderChanges } from '../metric.ts';

export const HISTORY_METRICS = [
  counter({
    name: 'history_events_total',
    help: 'Events recorded while this node was the leader. An event of several shards counts once for each',
    labels: { event: HISTORY_EVENTS },
    follow: ({ node }, count) =>
      onLeaderChanges(node, ({ history = [] }) => {
        for (const { event, shards } of history) count({ event }, Math.max(1, shards.length));
      }),
  }),
  gauge('history_kept', 'Events that the history keeps', ({ node }) => node.state.history.size),
  gauge('history_bytes', 'Size of the history in a snapshot', ({ node }) => node.state.history.bytes),
];
