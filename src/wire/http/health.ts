import type { ServerResponse } from 'node:http';
import type { ControlNode } from '../../node/index.ts';
import { sendText } from './respond.ts';

/** The part of a node's health that only the node itself knows. */
export interface NodeHealth {
  /** Whether the storage of the data directory is open and has not failed. */
  storageOpen(): boolean;
  /** Whether the node is stopping and should get no new work. */
  draining(): boolean;
}

interface Check {
  readonly name: string;
  readonly ok: boolean;
  /** What is wrong if the check fails, and what to do. */
  readonly problem: string;
}

/**
 * Returns the checks of `/livez`, which say whether the process should keep running. They never depend on a
 * quorum, because a restart would not restore one.
 */
export function livenessChecks(health: NodeHealth): Check[] {
  // The check of the event loop always passes: if this code runs, the loop is not blocked.
  return [
    { name: 'eventLoop', ok: true, problem: 'the event loop is blocked' },
    {
      name: 'storage',
      ok: health.storageOpen(),
      problem: 'the data directory is not open or its disk failed; see the log of this node',
    },
  ];
}

/** Returns the checks of `/readyz`, which say whether the node should get clients. */
export function readinessChecks(node: ControlNode, health: NodeHealth): Check[] {
  return [
    ...livenessChecks(health),
    {
      name: 'leaderKnown',
      ok: node.leadership().leaderId !== null,
      problem: 'this node knows no Raft leader; check that a majority of members runs and can connect',
    },
    {
      name: 'caughtUp',
      ok: node.raftStatus().ready,
      problem: 'this node has not applied all committed entries yet; wait, or see its log',
    },
    { name: 'notDraining', ok: !health.draining(), problem: 'this node is stopping; use another' },
  ];
}

/** Sends 200, or 503 with the names of failed checks. With `verbose` it sends a line for each check. */
export function sendChecks(response: ServerResponse, checks: readonly Check[], verbose: boolean): void {
  const ok = checks.every((check) => check.ok);
  const lines = checks.map(({ name, ok: passed, problem }) =>
    passed ? `[+] ${name}` : `[-] ${name}: ${problem}`,
  );
  const failed = checks.filter((check) => !check.ok).map(({ name }) => name);
  const summary = ok ? 'ok' : `not ok: ${failed.join(', ')}`;
  sendText(response, ok ? 200 : 503, `${(verbose ? [...lines, summary] : [summary]).join('\n')}\n`);
}
