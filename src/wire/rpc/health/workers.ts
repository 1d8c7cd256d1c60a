import { hasFailingHandlers, isServing } from '../../../../placement/model/index.ts';
import { counted } from '../../../platform/text/counted.ts';
import { firstLines, firstOf } from '../../../platform/text/lists.ts';
import type { StateView } from '../../../state/index.ts';
import type { ServiceRow } from '../../../views/index.ts';
import type { Finding } from './table.ts';

/** The most findings in the check. */
const MAX_LINES = 5;

/** Returns the check of workers that have crashed or whose handlers fail. It is listed only while it has something to say. */
export function workerChecks(state: StateView, services: readonly ServiceRow[]): Finding[] {
  const sick = [...state.brokers.values()].filter((row) => isServing(row) && hasFailingHandlers(row));
  const problems = [
    ...services.flatMap(problemsOf),
    ...(sick.length === 0
      ? []
      : [
          `handlers have failed on ${firstOf(sick.map(({ id }) => id).sort())}: read the log of each, and restart it once it is mended`,
        ]),
  ];
  const notes = services.flatMap(({ resource, isScaledToZero }) =>
    isScaledToZero ? [`${resource} has no workers, and none has crashed`] : [],
  );
  if (problems.length + notes.length === 0) return [];
  const detail = firstLines([...problems, ...notes], MAX_LINES).join('; ');
  return [{ name: 'workers', ok: problems.length === 0, detail }];
}

function problemsOf({ resource, workers, crashed, failing }: ServiceRow): string[] {
  const lines = failing
    .slice(0, MAX_LINES)
    .map(({ shard, on }) =>
      on.length === 1
        ? `the handler of ${shard} fails on ${on.join()}`
        : `the handler of ${shard} has failed on ${on.join(', ')}, so the fault may be the shard's`,
    );
  if (failing.length > MAX_LINES)
    lines.unshift(`the handlers of ${counted(failing.length, 'shard')} of ${resource} fail`);
  if (workers === 0 && crashed.length > 0)
    lines.push(`no worker of ${resource} runs, and ${firstOf(crashed)} did not stop cleanly: start a worker`);
  return lines;
}
