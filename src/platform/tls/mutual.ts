import { EvenkeelError } from '../../errors.ts';
import type { ListenTls, Net } from '../net/net.ts';

/**
 * Returns a network that dials with mutual TLS, and sends nothing before the server's certificate has passed `check`.
 * With `allowPlain` it also talks to a server that does not use TLS.
 */
export function withMutualTls(net: Net, { keys, allowPlain, check }: Required<ListenTls>): Net {
  return {
    listen: (address, options) => net.listen(address, options),
    async connect(address, options) {
      try {
        // The time limit is doubled, because TLS adds a round trip and signatures on both ends.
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
