import * as z from 'zod';
import { EvenkeelError } from '../errors.ts';
import type { Concerns, ControlNode } from '../node/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/** The most brokers named in one line. The certificates of many brokers often expire together. */
const MAX_BROKERS_NAMED = 5;

const answer = z.object({ problems: z.array(z.string()) });

/**
 * Returns no check if no broker, and no member that can be reached, uses TLS.
 *
 * @param ofLeader - the Raft leader's facts, or a text that says why there are none.
 */
export async function certificateChecks(
  node: ControlNode,
  timeoutMs: number,
  ofLeader: Promise<Concerns | string>,
): Promise<Finding[]> {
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
  const concerns = await ofLeader;
  const brokers = (typeof concerns === 'string' ? [] : (concerns.vitals ?? [])).filter(
    ({ certificate }) => certificate,
  );
  if (answers.length + brokers.length === 0) return [];
  const ofBrokers = brokers.flatMap(({ broker, certificate }) =>
    certificate?.problem === undefined ? [] : { broker, problem: certificate.problem },
  );
  const detail = [
    ...answers.flat().map(({ member, problem }) => `${member}: ${problem}`),
    ...firstLines(
      ofBrokers.map(({ broker, problem }) => `broker ${broker}: ${problem}`),
      MAX_BROKERS_NAMED,
    ),
  ].join('; ');
  return [
    {
      name: 'certificates',
      ok: detail === '',
      detail: detail || `no ${brokers.length === 0 ? "member's " : ''}certificate is about to expire`,
      facts: [
        ...answers.flat().map((found) => fact('certificate_problem', found)),
        ...ofBrokers.map((found) => fact('broker_certificate', found)),
      ],
    },
  ];
}
