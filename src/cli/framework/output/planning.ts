import type { CliEnvironment } from '../environment.ts';

/** Runs the planner. On a terminal, a line says so meanwhile, since a large cluster takes seconds. */
export function withProgress<T>({ status }: Pick<CliEnvironment, 'status'>, plan: () => T): T {
  status?.('planning');
  try {
    return plan();
  } finally {
    status?.('');
  }
}
