import type { ClientOptions } from '../client.ts';
import { addressesIn, MOST_ADDRESSES, trustedAddresses } from '../listings.ts';
import { findTools, type Tools } from './tools.ts';

const NO_ANSWER = /Timeout|Timed out|No resolvable bootstrap|could not be established/;

/**
 * Like `findTools`, but after a call that gets no answer, the tools also get the addresses of other brokers.
 * @param saved The addresses that were saved with the plan.
 */
export function toolsWithFallback(options: ClientOptions, saved: readonly string[]): Tools {
  const given = options.bootstrapServer.split(',').map((address) => address.trim());
  let tools = findTools(options);
  let known = trustedAddresses(given, saved);
  let mayAsk = tools.has('kafka-broker-api-versions');
  return {
    has: (tool) => tools.has(tool),
    async run(tool, args, signal) {
      const result = await tools.run(tool, args, signal);
      if (result.isOk && mayAsk) {
        mayAsk = false;
        known = [...addressesIn((await tools.run('kafka-broker-api-versions', [], signal)).stdout), ...known];
      }
      if (result.isOk || !NO_ANSWER.test(result.stdout + result.stderr)) return result;
      const others = [...new Set(known)]
        .filter((address) => !given.includes(address))
        .slice(0, MOST_ADDRESSES);
      if (others.length === 0) return result;
      given.push(...others);
      tools = findTools({ ...options, bootstrapServer: given.join() });
      options.note(
        `${tool} got no answer, so the run also asks other brokers from now on: --bootstrap-server ${given.join()}`,
      );
      // Only a read is repeated at once. A change is repeated only after the caller has polled the cluster
      // again.
      return args[0] === '--list' || args[0] === '--describe' ? tools.run(tool, args, signal) : result;
    },
  };
}
