import * as z from 'zod';
import { EvenkeelError } from '../../../errors.ts';
import type { ControlNode } from '../../../node/index.ts';
import { fact } from './facts.ts';
import type { Finding } from './table.ts';

const answer = z.object({ problems: z.array(z.string()) });

/** Returns no check if no member that can be reached uses TLS. */
export async function certificateChecks(node: ControlNode, timeoutMs: number): Promise<Finding[]> {
  const asked = node.raftStatus().members.map(async ({ id }) => {
    try {
      const { problems } = answer.parse(await node.askMember(id, 'node.keys', {}, timeoutMs));
      return problems.map((problem) => ({ member: id, problem }));
    } catch (error) {
      if (error instanceof EvenkeelError) return null;
      throw error;
    }
  });
  const answers = (await Promise.all(asked)).filter((problems) => problems !== null);
  if (answers.length === 0) return [];
  const detail = answers
    .flat()
    .map(({ member, problem }) => `${member}: ${problem}`)
    .join('; ');
  return [
    {
      name: 'certificates',
      ok: detail === '',
      detail: detail || "no member's certificate is about to expire",
      facts: answers.flat().map((found) => fact('certificate_problem', found)),
    },
  ];
}
