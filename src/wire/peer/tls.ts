import type { MemberId } from '../../../raft/index.ts';
import type { Certificate, ListenTls, Net, RotatingKeys } from '../../platform/net/net.ts';
import { withMutualTls } from '../../platform/tls/mutual.ts';
import type { MemberNames } from './member-names.ts';

/** Mutual TLS between members. */
export interface PeerTls {
  readonly keys: RotatingKeys;
  readonly names: MemberNames;
  /** While a cluster moves to TLS: also talk to members that do not use it yet. */
  readonly allowPlain: boolean;
}

/** The listener lets in any member's certificate. The hello then has to name that member. */
export function listenTls({ keys, names, allowPlain }: PeerTls): ListenTls {
  return { keys, allowPlain, check: (certificate) => names.problem(certificate) };
}

/** Returns a network whose connections reach this peer or fail: nothing is sent before its certificate is checked. */
export function netTo(peer: MemberId, net: Net, { keys, names, allowPlain }: PeerTls): Net {
  const check = (certificate: Certificate): string | null => names.problem(certificate, peer);
  return withMutualTls(net, { keys, allowPlain, check });
}
