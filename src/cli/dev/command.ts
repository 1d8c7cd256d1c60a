import { Option } from 'commander';
import { parseCount, parseDuration, parsePositive } from '../framework/arguments.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { CliExit } from '../framework/run.ts';
import type { DevOptions } from './run.ts';
import type { CliCommand } from '../framework/command.ts';

const DEFAULT_TIMEOUT_MS = 60_000;

export function defineDev(command: CliCommand, environment: CliEnvironment): void {
  command
    .example('dev', 'dev --brokers 5 --data-dir demo', 'dev --scene hot')
    .option('--nodes <n>', 'number of control-plane nodes (3)', parseCount)
    .option('--brokers <n>', 'number of brokers (those in the cluster file, else 3)', parseCount)
    .option('--cluster <file>', 'cluster file to start with (a lopsided example)')
    .addOption(
      new Option(
        '--scene <name>',
        'lopsided (default): uneven streams get balanced; hot: one broker gets hot, and cools down; outage: all nodes die for a while. The last two repeat',
      )
        .choices(['lopsided', 'hot', 'outage'])
        .conflicts('cluster'),
    )
    .option('--data-dir <dir>', 'keep data in this directory (a new one, deleted at the end)')
    .option('--secure', 'with TLS, a certificate for each node and broker, and an admin token')
    .option('--port <n>', 'first client port; 0 takes free ones (7401)', parseCount)
    .option(
      '--copy-rate <n>',
      'records of backlog a second to each copy that is not in sync (no limit)',
      parsePositive,
    )
    .option(
      '--until-level',
      'end once every resource and the totals are balanced; exit 1 if that takes too long',
    )
    .addOption(
      new Option('--timeout <duration>', '--until-level with this time limit (60s)')
        .argParser(parseDuration)
        .implies({ untilLevel: true }),
    );
  command.action(async () => {
    const { timeout = DEFAULT_TIMEOUT_MS, ...options } = command.opts<DevOptions & { timeout?: number }>();
    const { runDev } = await import('./run.ts');
    const code = await runDev(environment, { ...options, timeoutMs: timeout });
    if (code !== 0) throw new CliExit(code);
  });
}
