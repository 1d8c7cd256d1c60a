import { isIP } from 'node:net';
import type { Clock } from '../clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { sleep } from '../waits.ts';
import { parseAddress } from './address.ts';
import type { Net } from './net.ts';

const RETRY_MS = 500;
/**
 * The errors of `listen` that may pass with time: the name is unknown, the resolver is down, or the name
 * still has the address of an earlier pod.
 */
const NOT_YET: ReadonlySet<unknown> = new Set(['ENOTFOUND', 'EAI_AGAIN', 'EAI_FAIL', 'EADDRNOTAVAIL']);

/**
 * Returns a network whose `listen` waits until a host name resolves to this machine. The DNS record of a pod appears
 * only after its process has started.
 * @param onWaiting - called with each new reason to wait.
 */
export function waitingForOwnName(net: Net, clock: Clock, onWaiting: (reason: string) => void): Net {
  return {
    connect: (address, options) => net.connect(address, options),
    async listen(address, options) {
      const host = parseAddress(address)?.host ?? '';
      let told = '';
      for (;;) {
        try {
          return await net.listen(address, options);
        } catch (error) {
          if (!(error instanceof EvenkeelError) || !NOT_YET.has(error.data['errno']) || isIP(host) !== 0)
            throw error;
          if (error.message !== told)
            onWaiting(`waiting for ${host} to resolve to this machine: ${error.message}`);
          told = error.message;
        }
        await sleep(clock, RETRY_MS);
      }
    },
  };
}
