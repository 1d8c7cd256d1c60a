import type { JSX } from 'preact';
import { useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';

/** Tells of a lost node or quorum, above every view. */
export function Banner({ nodeId }: { readonly nodeId: string }): JSX.Element | null {
  const { link } = useStore(session);
  const { data } = useQuery('cluster.status', {});
  const lost = data?.members.filter(({ role }) => role === 'unreachable').map(({ id }) => id) ?? [];
  const unreached = `${lost.join(', ')} cannot be reached`;
  if (link === 'lost')
    return (
      <Line tone="bad" title={`Lost the connection to ${nodeId}.`}>
        The console keeps trying. Every other node serves it too.
      </Line>
    );
  if (link === 'behind')
    return (
      <Line tone="bad" title={lost.length > 0 ? 'No quorum.' : 'The state is not confirmed.'}>
        {lost.length > 0 ? unreached : `${nodeId} is overloaded, or has no Raft leader`}. What you see may be
        out of date. Without a quorum nothing can change, and brokers stop serving when their leases end.
      </Line>
    );
  if (lost.length === 0) return null;
  return (
    <Line tone="warn" title={`${lost.length === 1 ? 'Node' : 'Nodes'} ${unreached}.`}>
      Start {lost.length === 1 ? 'it' : 'them'} or check the network, before the quorum is lost.
    </Line>
  );
}

function Line(props: {
  readonly tone: string;
  readonly title: string;
  readonly children: string | string[];
}): JSX.Element {
  return (
    <p class={`notice banner ${props.tone}`} role="alert">
      <strong>{props.title}</strong> {props.children}{' '}
      <a href={href('guide/troubleshooting')}>Troubleshooting</a>
    </p>
  );
}
