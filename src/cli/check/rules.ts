/** The rules that `broker check` can find broken. docs/spec/broker-check.md lists them. */
export const RULES = {
  answer:
    'answer each line "serving?" on standard input with one line "serving SHARD=EPOCH ...", and flush it',
  keys: 'map each key to the shard that the protocol defines, by the jump hash of its FNV-1a hash',
  run: 'keep running until SIGTERM, whatever happens to the connection or the lease',
  messages: 'send only requests that the protocol defines',
  register:
    'register as EVENKEEL_ID at EVENKEEL_ENDPOINTS, and again after a lost connection or must_register',
  replaced: 'never register again after stale_incarnation: another process has your id, so stop',
  starts: 'increase starts before each new registration with the same storeId',
  heartbeat: 'send a heartbeat every heartbeatMs',
  watch: 'watch with your own id as the filter',
  confirm: 'confirm a row that is assigning and names you as leader, in sync',
  active: 'serve a shard while its row is active and names you as leader, in sync, and only then',
  copy: 'copy records to the other replicas, and report them in inSync',
  fence: 'when a row is draining, first stop serving its shard, then report drained',
  lease: 'serve only until leaseMs after you sent the last heartbeat that was answered',
  outage:
    'with nonExclusive, serve a row that has exclusive: false without a lease, until you learn that you have lost it',
  epoch: 'never serve a shard at an older epoch than its newest owner',
  shutdown: 'at SIGTERM send stopping, hand over, stop serving, send stopped or leave, and exit',
} as const;

/** The checked program has broken a rule. */
export class Violation extends Error {
  readonly rule: keyof typeof RULES;
  /** The id of the process that broke the rule. */
  readonly who: string;

  constructor(rule: keyof typeof RULES, who: string, what: string) {
    super(`${who} ${what}`);
    this.rule = rule;
    this.who = who;
  }
}
