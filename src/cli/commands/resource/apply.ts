import { resourceKey } from '../../../../placement/model/fields/names.ts';
import type { Listed, ListedResource } from '../../../cluster-file/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { sourceOf } from '../../../platform/encoding/text-file.ts';
import { MAX_RPC_MESSAGE_BYTES } from '../../../protocol/admin.ts';
import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { CliExit } from '../../framework/run.ts';
import { dryRunOption, withClusterWait } from '../../framework/wait/wait.ts';
import { waitIfAsked } from '../../framework/wait/placed.ts';
import { changeMany } from './changes.ts';
import { planPolicy, readSettings } from './policy-file.ts';
import { selectorOption, type TargetOptions } from './verb.ts';

const MAX_FILE_BYTES = 8 * 1024 * 1024;

/** The most bytes of the resource list in one request, which leaves room for the other parameters. */
const MAX_LIST_BYTES = MAX_RPC_MESSAGE_BYTES - 8 * 1024;

/** The exit code of `--exit-code` if the cluster differs from the files. */
const WOULD_CHANGE = 11;

interface ApplyOptions extends TargetOptions {
  readonly file: readonly string[];
  readonly prune?: true;
  readonly dryRun?: true;
  readonly exitCode?: true;
}

/** Defines `apply` (docs/guides/resources.md). */
export function defineApply(command: CliCommand, environment: CliEnvironment): void {
  command
    .example(
      'apply -f resources.yaml --dry-run',
      'apply -f web.yaml --prune --selector team=web --yes --wait',
    )
    .requiredOption(
      '-f, --file <path>',
      'YAML or JSON; - is standard input; repeatable',
      (path, before?: string[]) => [...(before ?? []), path],
    )
    .option('--prune', 'also delete resources that no file lists')
    .addOption(selectorOption('prune only those'))
    .addOption(dryRunOption())
    .option('--exit-code', `with --dry-run: exit with ${WOULD_CHANGE} if anything would change`)
    .printsNames()
    .destructive();
  withClusterWait(command, 'every shard is in its place');
  clusterCommand(
    command,
    environment,
    async (session, { file, prune, selector, dryRun, exitCode }: ApplyOptions) => {
      if (exitCode && !dryRun)
        throw new EvenkeelError('usage', '--exit-code is for a preview: give --dry-run too');
      const all = prune && selector === undefined;
      const files = await readFiles(environment, file);
      if (prune && files.resources === null) {
        const message =
          '--prune would delete all resources, since no file has the key `resources`: give the files that list them, or write `resources: []`';
        throw new EvenkeelError('invalid_argument', message);
      }
      const settings = readSettings(files.policy);
      const listed = files.resources ?? [];
      const resources = listed.map(({ resource }) => resource);
      const bytes = Buffer.byteLength(JSON.stringify(resources));
      if (bytes > MAX_LIST_BYTES) {
        throw new EvenkeelError(
          'limit_exceeded',
          `the resources take ${bytes} bytes as JSON, at most ${MAX_LIST_BYTES} are allowed: apply them in parts`,
        );
      }
      const policy = await planPolicy(session, settings);
      const changed = await changeMany(
        session,
        (how) =>
          session.client
            .call('resources.apply', { resources, prune, selector, all, ...how })
            .catch((error: unknown) => {
              throw withLine(error, listed);
            }),
        { isFromFile: true, policy },
      );
      if (exitCode && changed.length + policy.changes.length > 0) throw new CliExit(WOULD_CHANGE);
      // A new policy concerns all resources.
      await waitIfAsked(session, policy.changes.length > 0 ? [] : resources.map(resourceKey));
    },
  );
}

async function readFiles({ readText }: CliEnvironment, paths: readonly string[]): Promise<Listed> {
  const { checkListedOnce, joinListed, parseResourceFile } = await import('../../../cluster-file/index.ts');
  const files: Listed[] = [];
  for (const path of paths)
    files.push(parseResourceFile(await readText(path, MAX_FILE_BYTES), sourceOf(path)));
  const listed = joinListed(files);
  checkListedOnce(listed.resources ?? []);
  return listed;
}

/** Adds the file and line of a resource to the cluster's refusal, which begins with the resource's key. */
function withLine(error: unknown, listed: readonly ListedResource[]): unknown {
  if (!(error instanceof EvenkeelError)) return error;
  const key = /^\w+:[^\s:]+/.exec(error.message)?.[0];
  const at = listed.find(({ resource }) => resourceKey(resource) === key)?.at();
  return at === undefined ? error : new EvenkeelError(error.code, `${at}: ${error.message}`, error.data);
}
