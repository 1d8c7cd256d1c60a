import { ERRORS, type ErrorCode } from '../../src/errors.ts';

const TEXTS: Record<ErrorCode, readonly [meaning: string, remedy: string]> = {
  invalid_argument: [
    'An argument, a param or a file is unknown, missing or invalid.',
    'Correct what the message names.',
  ],
  usage: [
    'The command line, or a variable that stands for an option, is wrong.',
    'Run the command with `--help`.',
  ],
  unknown_method: [
    'The node has no such method.',
    'Check the name, and whether the nodes are older than the client.',
  ],
  not_found: [
    'A broker, resource, shard, member, token, file or program does not exist.',
    'Check the name or the path in the message.',
  ],
  already_exists: ['Something of that name exists.', 'Choose another name, or change the existing one.'],
  conflict: [
    'Somebody else has changed the same thing, or is in the way of a Kafka run.',
    'Read the present state, and decide again.',
  ],
  refused: [
    'A rule forbids the change, or the command was interrupted.',
    'The message names the rule, and the way out if there is one.',
  ],
  stale: [
    'A shard or a Kafka partition is no longer as the caller expected.',
    'Read it again, or make a new plan.',
  ],
  limit_exceeded: [
    'A request or a file is larger than a [limit](limits.md) allows, or the cluster has reached one.',
    'Make the request smaller, or split it. If the cluster is full, delete what you no longer need.',
  ],
  unauthenticated: [
    'The call has no valid token or certificate.',
    'Give the caller [its credentials](../guides/secure.md), and check that they have not expired or been revoked.',
  ],
  permission_denied: [
    'The caller is known, but lacks the role for this call.',
    'Use a token with the role that the message names.',
  ],
  no_leader: [
    'The node knows of no Raft leader.',
    'Try again, since an election takes a few seconds. If the error stays, check that a majority of the nodes are running and reach each other.',
  ],
  unavailable: [
    'This node, worker or Kafka cluster cannot answer now.',
    'Try again, at another endpoint if there is one.',
  ],
  overloaded: ['Too many calls or changes are waiting.', 'Try again after a pause, and send fewer at once.'],
  no_space: [
    'Too little disk space is left for a write that would add something.',
    'Free or add space on the disks that the message names.',
  ],
  deadline_exceeded: [
    'The time limit has passed.',
    'Check whether the change has taken effect before you repeat it. A wait that ends does not stop the work in the cluster.',
  ],
  outcome_unknown: [
    'A write was sent, but nobody has confirmed it. It may still take effect.',
    'Read the present state before you repeat the write.',
  ],
  session_expired: [
    'The cluster no longer knows the session, or the request is too old. This call has not run.',
    'Open a new session, and check what earlier tries have done.',
  ],
  must_register: [
    'The cluster does not know this broker as running.',
    'The client library registers again by itself. A client of your own must do the same.',
  ],
  stale_incarnation: [
    'The broker has registered again since this request was made.',
    'Check that no two processes use the same id.',
  ],
  broker_connected: [
    'A process is connected with this id.',
    'Give each broker and worker an id of its own. After a crash, the error ends once the old connection is gone. To remove a broker, stop it first.',
  ],
  wrong_cluster: [
    'The address belongs to another cluster than the expected one, or the cluster was restored or has gone back in time.',
    'Check the endpoints and the cluster id, or the bootstrap server of a Kafka run. After a restore, a watch must read the state again. If a broker is refused, keep its directory, and see [Rarer recoveries](../guides/recovery.md).',
  ],
  protocol_error: [
    'The other side has sent something that the protocol does not allow.',
    'Check that the address is the right port of an evenkeel process, and that no proxy changes the traffic.',
  ],
  not_member: [
    'The other nodes do not know this node as a member, or it was replaced.',
    '[Add or replace the node](../guides/deploy.md#change-the-nodes), as the message says.',
  ],
  member_removed: [
    'This node was removed from the cluster.',
    'To bring it back, start it with an empty directory, and run `evenkeel member add`.',
  ],
  evicted: [
    'An operator has [evicted](../guides/brokers.md#evict-a-broker) this broker, or the cluster has because the broker did not respond.',
    'Remove the cause, and run `evenkeel broker readmit ID`. An automatic eviction ends by itself after ten minutes.',
  ],
  too_few_in_sync: [
    'Too few copies of the shard are in sync.',
    'Try again once a copy has caught up. `evenkeel shard explain` says what it waits for.',
  ],
  upgrade_required: [
    'A process is of too old a release for this call, or the cluster version is on hold.',
    '[Upgrade](../guides/upgrade.md) the processes that the message names. `evenkeel cluster version` shows what keeps the version down, and `cluster version release` ends a hold.',
  ],
  directory_in_use: [
    "Another process uses this data directory, or this Kafka plan's directory.",
    'Stop that process, or use another directory.',
  ],
  wrong_directory: [
    'The data directory belongs to another node, broker or cluster.',
    'Check `--data-dir` and the ids. Do not delete the directory, since its owner may need it.',
  ],
  old_directory: [
    "The data directory is an older copy of this node's, so the node has forgotten its votes.",
    'Start the node with an empty directory, and run `evenkeel member replace`.',
  ],
  newer_format: ['A newer release has written this directory or file.', 'Use that release or a later one.'],
  corrupt: [
    'Stored data or a backup is damaged.',
    'Keep the files. [Replace a node](../guides/deploy.md#change-the-nodes), start a broker on an empty directory, or use another backup. If the broker had the only copy in sync of a shard, [adopt another](../guides/health.md#a-broker-died).',
  ],
  disk_failed: [
    'The files of a node or broker can no longer be written, or are gone.',
    'Follow the message before you stop any process, since it may have the last copy.',
  ],
  address_in_use: ['Another process listens on that port.', 'Stop it, or choose another port.'],
  insecure_listen: [
    'The process would be open to other machines without protection.',
    '[Secure the cluster](../guides/secure.md), listen on 127.0.0.1, or give `--insecure` on a network that you trust.',
  ],
  unreachable: [
    'No connection to a node could be made.',
    'Check that the cluster runs, and check `--endpoints`.',
  ],
  internal: ['evenkeel has a bug.', "Report it, with the lines of the node's log from that time."],
};

/** Returns a section for each code, so that a search or a link can find it. */
export function errorReference(): string {
  return (Object.keys(ERRORS) as ErrorCode[])
    .sort()
    .map((code) => {
      const { exit, http, rpc, retriable } = ERRORS[code];
      const numbers = `Exit code ${exit}, HTTP ${http}, JSON-RPC ${rpc}. It is ${retriable ? '' : 'not '}retriable.`;
      return `## ${code}\n\n${TEXTS[code].join(' ')}\n\n${numbers}\n`;
    })
    .join('\n');
}
