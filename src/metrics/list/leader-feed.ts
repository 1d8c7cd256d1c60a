import type { ControlNode } from '../../node/index.ts';
import type { ChangeSet } from '../../state/index.ts';

/** Passes on changes while this node leads, so that they count once in the cluster, and not when a log is replayed. */
export function onLeaderChanges(node: ControlNode, listener: (set: ChangeSet) => void): void {
  node.feed.subscribe(
    node.feed.revision,
    (set) => {
      if (node.leadership().established) listener(set);
    },
    () => onLeaderChanges(node, listener),
  );
}
