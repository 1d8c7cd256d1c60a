import type { MemberId } from '../../../raft/index.ts';
import type { Certificate, ListenTls, Net, RotatingKeys } from '../../platform/net/net.ts';
import { withMutualTls } from '../../platform/tls/mutual.ts';
import type { MemberNames } from './member-names.ts';

/** Mutual TLS between members. */
export interface PeerTls {
  readonly keys: RotatingKeys;
  readonly names: MemberNames;
  /** Whether members without TLS are accepted too, as is needed while a cluster moves to TLS. */
  readonly allowPlain: boolean;
}

/**
 * Returns the TLS settings of the peer listener. It accepts the certificate of any member, and the hello then
 * has to name that member.
 */
export function listenTls({ keys, names, allowPlain }: PeerTls): ListenTls {
  return { keys, allowPlain, check: (certificate) => names.problem(certificate) };
}

/** Returns a network whose connections reach this peer or fail: nothing is sent before its certificate is checked. */
export function netTo(peer: MemberId, net: Net, { keys, names, allowPlain }: PeerTls): Net {
  const check = (certificate: Certificate): string | null => names.problem(certificate, peer);
  return withMutualTls(net, { keys, allowPlain, check });
}
