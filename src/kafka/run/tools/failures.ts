import { BROKER_SILENT, UNREACHABLE } from '../call-failure.ts';
import { missingRight, type Call } from './rights.ts';

export interface ToolResult {
  readonly isOk: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** How the tool ended, if a signal or the timeout ended it. */
  readonly ending?: string;
}

const MAX_REASON_CHARS = 300;
const CAUSED_BY = 'Caused by: ';
/** A KRaft controller names the missing permission only after a long dump of the request, which differs each time. */
const REQUEST_DUMP = /Request Request\(.*\)(?= needs \w+ permission)/g;

/** Patterns in the tools' errors, each with its usual cause. */
const CAUSES: readonly (readonly [RegExp, string])[] = [
  [
    /BindException|already in use|javaagent|agent library/,
    "The tool has probably taken a broker's settings: unset KAFKA_OPTS and JMX_PORT for it",
  ],
  [
    /Unrecognized (?:VM )?option|Invalid (?:-X|\w+ heap)/,
    'Check KAFKA_OPTS and the other variables KAFKA_*_OPTS',
  ],
  [
    /reserve enough space|insufficient memory|SIGKILL|exit code 137/,
    'It probably lacks memory. Give it a small heap of its own, as with KAFKA_HEAP_OPTS=-Xmx512m',
  ],
  [
    /not a valid JSON|data is empty|No content to map|end-of-input|\/dev\/stdin/,
    'A wrapper must pass its standard input on, as kubectl exec -i and docker exec -i do',
  ],
  [/SaslAuthentication/, 'Check the user and the password in --command-config'],
  [/Ssl|SSL/, 'Check the certificates in --command-config'],
  [/NoSuchFile|FileNotFound/, 'Check the path of --command-config, and the paths in that file'],
  // A client without TLS takes the server's TLS alert for a huge message length, and runs out of memory.
  [/OutOfMemory|No resolvable bootstrap/, UNREACHABLE],
  [
    /java:? (?:command )?not found|JAVA_HOME|UnsupportedClassVersion/,
    "Kafka's tools need a recent Java on the PATH, or in JAVA_HOME",
  ],
];

/**
 * Returns the error of a tool, followed by its likely cause.
 * @param hasReached Whether the cluster has answered an earlier call.
 */
export function failureText(result: ToolResult, call: Call, hasReached: boolean): string {
  const reason = extractReason(result);
  const timeout = /Timeout|Timed out/.test(reason) ? (hasReached ? BROKER_SILENT : UNREACHABLE) : undefined;
  const cause = missingRight(call, reason) ?? CAUSES.find(([sign]) => sign.test(reason))?.[1] ?? timeout;
  return cause === undefined ? reason : `${reason.replace(/\.$/, '')}. ${cause}`;
}

/**
 * Extracts the error message from a tool's output. The tools print errors on either stream, among log lines,
 * JSON and stack traces.
 */
export function extractReason({ stdout, stderr, ending }: ToolResult): string {
  const lines = `${stdout}\n${stderr}`
    .replaceAll(REQUEST_DUMP, 'the request')
    .split(/\r?\n/)
    .filter(
      (line) =>
        !/^(?:\s*$|\s+at |\s+\.\.\. |\{|#$|SLF4J|Defaulted container |Picked up \w+_OPTIONS|\[[^\]]*\] (?:WARN|INFO)|Option --\S+ has been deprecated)/.test(
          line,
        ),
    );
  const at = lines.findIndex((line) =>
    /^Error|^FATAL|^Unrecognized (?:VM )?option|^Invalid (?:-X|\w+ heap)|^# (?:There is insufficient|A fatal)|Exception|not a recognized option/.test(
      line,
    ),
  );
  const first = lines[at];
  // Some error lines are only a heading or a file name, and the reason follows on the next line.
  const isHeading =
    first !== undefined && /(?::|initialization of VM|with args '.*'|^Error: \S+)$/.test(first);
  const reason = first === undefined ? lines.slice(-2) : lines.slice(at, at + (isHeading ? 2 : 1));
  const text = reason.join(' ').replace(/^Error while executing config command with args '.*?' /, '');
  const [shown = '', cause = ''] = [
    text,
    lines.findLast((line) => line.startsWith(CAUSED_BY))?.slice(CAUSED_BY.length),
  ].map((part) => part?.replaceAll(/\b(?:[a-z]+\.){2,}(?=[A-Z])/g, '').slice(0, MAX_REASON_CHARS));
  const said = shown.includes(cause.replace(/^\w+: /, '')) ? shown : `${shown}, caused by ${cause}`;
  return [ending, said].filter(Boolean).join(': ') || 'it printed no reason';
}
