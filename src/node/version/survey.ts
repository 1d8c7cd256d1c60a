import { EvenkeelError } from '../../errors.ts';
import { CLUSTER_VERSIONS, rangeText, VERSION, type VersionRange } from '../../version.ts';
import type { ControlNode } from '../control-node.ts';
import { laterHold, NEVER_HELD, type Hold, type HoldFile } from './hold.ts';

/** A member with its release and its range of cluster versions. Both are `null` if it has not answered. */
export interface MemberVersion {
  readonly id: string;
  readonly release: string | null;
  readonly speaks: VersionRange | null;
}

/** The answers of all members, learners too. */
export interface Survey {
  readonly members: readonly MemberVersion[];
  /** The latest hold or release that any member knows. */
  readonly hold: Hold;
}

/** Serves `node.version`. */
export function serveVersion(node: ControlNode, file: HoldFile): void {
  node.serve('node.version', async ({ hold }) => ({
    release: VERSION,
    speaks: CLUSTER_VERSIONS,
    hold: await file.merge(hold),
  }));
}

/**
 * Asks every member for its versions, and passes `hold` on. Each member stores the hold unless it knows a
 * later one.
 */
export async function surveyVersions(
  node: ControlNode,
  timeoutMs: number,
  hold: Hold = NEVER_HELD,
): Promise<Survey> {
  const answers = await Promise.all(
    node.raftStatus().members.map(async ({ id }) => {
      try {
        return { id, ...(await node.askMember(id, 'node.version', { hold }, timeoutMs)) };
      } catch (error) {
        if (!(error instanceof EvenkeelError)) throw error;
        return { id, release: null, speaks: null, hold: NEVER_HELD };
      }
    }),
  );
  return {
    members: answers.map(({ id, release, speaks }) => ({ id, release, speaks })),
    hold: answers.map((answer) => answer.hold).reduce(laterHold, NEVER_HELD),
  };
}

/** Returns the highest version that every member speaks; null if one has not answered. */
export function commonVersion({ members }: Survey): number | null {
  const highest = members.flatMap(({ speaks }) => speaks?.max ?? []);
  return highest.length === 0 || highest.length < members.length ? null : Math.min(...highest);
}

/** Returns, for people, which members keep the cluster from rising above a version. */
export function obstacles({ members }: Survey, version: number): string[] {
  return members.flatMap(({ id, release, speaks }) => {
    if (speaks === null) return [`${id} does not answer: start it, or remove it`];
    if (speaks.max > version) return [];
    return [`${id} runs ${release ?? 'a release'}, which speaks version ${rangeText(speaks)}: upgrade it`];
  });
}
