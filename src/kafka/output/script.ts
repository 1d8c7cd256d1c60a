/** The Node binary and the entry file of the evenkeel that makes a plan. */
export type Launcher = readonly [node: string, main: string];

/**
 * Returns `run.sh` or `rollback.sh`, which call `evenkeel kafka run`. They prefer the evenkeel that made the plan, since
 * one that was started through npx is not on the PATH.
 */
export function renderScript(file: 'run.sh' | 'rollback.sh', launcher: Launcher | undefined): string {
  const isRollback = file === 'rollback.sh';
  const [node, main] = launcher?.map((path) => `'${path.replaceAll("'", String.raw`'\''`)}'`) ?? [];
  const own = `if [ -x ${node} ] && [ -f ${main} ]; then exec ${node} ${main} "$@"; fi\n`;
  return `#!/bin/sh
# ${isRollback ? 'Puts back the replicas from before the plan, the last batch first.' : 'Runs the plan.'} Run it again to resume.
#
#   sh ${file} HOST:PORT [STEP] [options of evenkeel kafka run]
#
# KAFKA_VIA       direct or tools; direct by default, unless KAFKA_BIN is set
# KAFKA_BIN       use Kafka's tools (2.6 or later) in this directory
# COMMAND_CONFIG  a properties file for the admin client, as for TLS or SASL
# THROTTLE        what each broker may spend on copies in a second, such as 50MB
# POLL_SECONDS    the pause between two looks at the cluster
set -eu
server=\${1:?give the bootstrap server as HOST:PORT}
shift
case \${1--} in
  '') shift ;;
  -*) ;;
  *) set -- --step "$@" ;;
esac
set -- kafka run --bootstrap-server "$server"${isRollback ? ' --rollback' : ''} "$@" -- "$(dirname -- "$0")"

${launcher === undefined ? '' : own}if command -v evenkeel >/dev/null 2>&1; then exec evenkeel "$@"; fi
echo 'cannot find evenkeel, which runs the plan: install it on this machine. Nothing was changed.' >&2
exit 127
`;
}
