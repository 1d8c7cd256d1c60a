import { AdminWatch, type Notification } from '../../../client/admin/admin-watch.ts';
import { parseCount } from '../../framework/arguments.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { addConnectionOptions, resolveConnection } from '../../framework/connection.ts';
import type { CliCommand } from '../../framework/command.ts';

export function defineWatch(command: CliCommand, environment: CliEnvironment): void {
  addConnectionOptions(command)
    .example('watch', 'watch --from-revision 120')
    .option('--from-revision <n>', 'start after this revision (now)', parseCount)
    .option('--history', 'also print new events of the history')
    .action(async () => {
      const { fromRevision, history } = command.opts<{ fromRevision?: number; history?: true }>();
      const watch = new AdminWatch({
        ...(await resolveConnection(command, environment)),
        ...(fromRevision !== undefined && { fromRevision }),
        ...(history && { history }),
        onNotification(notification) {
          for (const line of lines(notification)) environment.out(`${JSON.stringify(line)}\n`);
        },
      });
      const release = environment.onInterrupt(() => watch.stop());
      try {
        await watch.run();
      } finally {
        release();
      }
    });
}

/** Returns a line for each change, with its revision first. Rows of a snapshot are marked. */
function lines({ method, params }: Notification): object[] {
  const { revision } = params;
  switch (method) {
    case 'watch.changes':
      return rowsOf(params['changes']).map((change) => ({ revision, ...change }));
    case 'watch.snapshot':
      return rowsOf(params['rows']).map((row) => ({ revision, snapshot: true, ...row }));
    case 'watch.resync':
      return [{ kind: 'resync' }];
    default:
      return [];
  }
}

function rowsOf(value: unknown): object[] {
  return Array.isArray(value) ? value : [];
}
