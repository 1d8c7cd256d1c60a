import * as z from 'zod';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode, CpuStatus } from '../node/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

const cpuStatus = z.object({ latePart: z.number(), isShort: z.boolean() }) satisfies z.ZodType<CpuStatus>;

/**
 * Returns a check that fails while a member lacks CPU. A member that does not answer is reported by another
 * check.
 */
export async function cpuChecks(node: ControlNode, timeoutMs: number): Promise<Finding[]> {
  const asked = node.raftStatus().members.map(async ({ id: member }) => {
    try {
      const { latePart, isShort } = cpuStatus.parse(await node.askMember(member, 'node.cpu', {}, timeoutMs));
      return isShort ? [{ member, latePercent: Math.round(100 * latePart) }] : [];
    } catch (error) {
      if (error instanceof EvenkeelError) return [];
      throw error;
    }
  });
  const short = (await Promise.all(asked)).flat();
  if (short.length === 0) return [];
  const who = short.map(({ member, latePercent }) => `${member} runs late ${latePercent} % of the time`);
  const detail = `the nodes lack CPU: ${who.join(', ')}; placement and failovers are slow if one of these leads, and leases are at risk if it gets worse; give the nodes more CPU`;
  return [{ name: 'cpu', ok: false, detail, facts: short.map((each) => fact('cpu_short', each)) }];
}
