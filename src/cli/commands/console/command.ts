import { InvalidArgumentError } from 'commander';
import { sourceOf } from '../../../platform/encoding/text-file.ts';
import { parseCount } from '../../framework/arguments.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { readClusterFile } from '../cluster/import-export.ts';

const MAX_PORT = 65_535;

interface ConsoleOptions {
  readonly file: string;
  readonly port?: number;
  readonly fresh?: true;
}

/** Defines `console`, which serves the console for a cluster file until it is interrupted. */
export function defineConsole(command: CliCommand, environment: CliEnvironment): void {
  command
    .example('console -f cluster.json')
    .requiredOption('-f, --file <path>', 'the cluster file; - is standard input')
    .option('--port <n>', 'the port on 127.0.0.1 (a free one)', parsePort)
    .option('--fresh', "make a new layout in place of the cluster's")
    .action(async (options: ConsoleOptions) => {
      const cluster = await readClusterFile(environment, options.file, options);
      const { serveFile } = await import('./server.ts');
      const source = sourceOf(options.file);
      const server = await serveFile(environment, { cluster, source, port: options.port ?? 0 });
      const interrupted = new Promise((resolve) => environment.onInterrupt(resolve));
      environment.out(`http://${server.address}/\n`);
      const unplaced = cluster.resources.reduce(
        (sum, { shards }) => sum + shards,
        -cluster.assignments.length,
      );
      const shown = 'shown where the planner would place them';
      if (cluster.assignments.length === 0)
        environment.note(`${source} has no assignments, so its shards are ${shown}\n`);
      else if (unplaced > 0) environment.note(`shards without an assignment (${unplaced}) are ${shown}\n`);
      environment.note(`open this address in a browser to see ${source}; Ctrl-C stops the console\n`);
      await interrupted;
      await server.stop();
    });
}

function parsePort(text: string): number {
  const port = parseCount(text);
  if (port > MAX_PORT) throw new InvalidArgumentError(`It must be at most ${MAX_PORT}.`);
  return port;
}
