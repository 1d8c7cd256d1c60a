import type { MemberId } from '../../../raft/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Certificate, ListenTls, Net, RotatingKeys } from '../../platform/net/net.ts';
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
  return {
    listen: (address, options) => net.listen(address, options),
    async connect(address, options) {
      try {
        // TLS adds a round trip, and signatures on both ends.
        const timeoutMs = 2 * options.timeoutMs;
        return await net.connect(address, { ...options, timeoutMs, tls: { keys: keys.current, check } });
      } catch (error) {
        const isPlain = error instanceof EvenkeelError && error.data['handshake'] === 'plain';
        if (isPlain && allowPlain) return net.connect(address, options);
        throw error;
      }
    },
  };
}
