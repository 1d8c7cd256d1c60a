import type { ComponentChildren, JSX } from 'preact';
import { firstOf } from '../../../src/platform/text/lists.ts';
import { useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { CLUSTER_STATUS } from '../pages/nodes.tsx';
import { knownResources, RESOURCES } from '../resources/reads.ts';

/** Tells of a lost node or quorum, above every view. */
export function Banner({ nodeId }: { readonly nodeId: string }): JSX.Element | null {
  const { link } = useStore(session);
  const members = useQuery(...CLUSTER_STATUS).data?.members ?? [];
  const lost = members.filter(({ role }) => role === 'unreachable').map(({ id }) => id);
  const voters = members.filter(({ voter }) => voter);
  // The members tell of a lost quorum some seconds before a read has timed out.
  const lacksQuorum =
    lost.length > 0 && 2 * voters.filter(({ id }) => !lost.includes(id)).length <= voters.length;
  const unreached = `${lost.join(', ')} cannot be reached`;
  if (link === 'lost')
    return (
      <Line tone="bad" section="members" title={`Lost the connection to ${nodeId}.`}>
        The console keeps trying. Every other node serves it too.
      </Line>
    );
  if (link === 'behind' || lacksQuorum)
    return (
      <Line tone="bad" section="leader" title={lacksQuorum ? 'No quorum.' : 'The state is not confirmed.'}>
        {lacksQuorum ? unreached : `${nodeId} is overloaded, or has no Raft leader`}. What you see may be out
        of date. Without a quorum nothing can change. <WhatGoesOn />
      </Line>
    );
  if (lost.length === 0) return null;
  return (
    <Line tone="warn" section="members" title={`${lost.length === 1 ? 'Node' : 'Nodes'} ${unreached}.`}>
      Start {lost.length === 1 ? 'it' : 'them'} or check the network, before the quorum is lost.
    </Line>
  );
}

/** Says which resources stop without a quorum, and which go on. */
function WhatGoesOn(): JSX.Element {
  const resources = useQuery(...RESOURCES).data?.items ?? knownResources();
  const names = resources.filter(({ exclusive }) => exclusive === false).map(({ name }) => name);
  if (names.length === 0) return <>Brokers stop serving when their leases end.</>;
  if (names.length === resources.length)
    return <>No resource is exclusive, so all go on without the nodes.</>;
  return <>Exclusive resources stop when the leases end. The others go on: {firstOf(names)}.</>;
}

function Line(props: {
  readonly tone: string;
  /** The check whose section of the guide helps. */
  readonly section: 'leader' | 'members';
  readonly title: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <p class={`notice banner ${props.tone}`} role="alert">
      <strong>{props.title}</strong> {props.children}{' '}
      <a href={href('guide/health', { section: props.section })}>Troubleshooting</a>
    </p>
  );
}
