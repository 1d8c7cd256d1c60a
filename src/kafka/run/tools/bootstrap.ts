import { join } from 'node:path';
import { readTextFile } from '../../../platform/encoding/text-file.ts';
import { TOOL_INPUTS } from './inputs.ts';
import { findTools, type ToolOptions, type Tools } from './tools.ts';

const ADDRESS = /^\[?([\w.:-]+)\]?:(\d+) \(id: \d+ .*\) ->/gm;
const NO_ANSWER = /Timeout|Timed out|No resolvable bootstrap|could not be established/;
/**
 * The most fallback addresses to add. That is enough to outlast the loss of a rack, and short enough for any
 * command line.
 */
const MOST_ADDRESSES = 12;

/**
 * Reads the addresses that the brokers had when the plan in this directory was made. A plan that was made
 * from files has none.
 */
export function savedAddresses(directory: string): Promise<string[]> {
  return readTextFile(join(directory, TOOL_INPUTS.brokers.file)).then(addressesIn, () => []);
}

/**
 * Like `findTools`, but after a call that gets no answer, the tools also get the addresses of other brokers.
 * @param saved The addresses that were saved with the plan. They are used only if they include the bootstrap
 * server, since they may belong to another cluster or listener.
 */
export function toolsWithFallback(options: ToolOptions, saved: readonly string[]): Tools {
  const given = options.bootstrapServer.split(',').map((address) => address.trim());
  let tools = findTools(options);
  let known = given.some((address) => saved.includes(address)) ? saved : [];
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

function addressesIn(text: string): string[] {
  return Array.from(
    text.matchAll(ADDRESS),
    ([, host = '', port]) => `${host.includes(':') ? `[${host}]` : host}:${port}`,
  );
}
