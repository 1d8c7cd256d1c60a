import type { Fault } from '../fault.ts';
import { ACCESS } from './access.ts';
import { APPLY } from './apply.ts';
import { BROKER } from './broker.ts';
import { CLI } from './cli.ts';
import { CLIENT } from './client.ts';
import { CONTROL } from './control.ts';
import { FIXES_UNDONE } from './fixes-undone.ts';
import { HISTORY } from './history.ts';
import { LAYOUT } from './layout.ts';
import { LOG } from './log.ts';
import { PLACEMENT } from './placement.ts';
import { POOLS } from './pools.ts';
import { RAFT } from './raft.ts';
import { RESOURCES } from './resources.ts';
import { STATE } from './state.ts';
import { WALK } from './walk.ts';
import { TLS } from './tls.ts';
import { WIRE } from './wire.ts';
import { MISSED_ONCE } from './missed-once.ts';
import { ROUND_4 } from './round-4.ts';
import { ROUND_5 } from './round-5.ts';
import { ROUND_6 } from './round-6.ts';

/** By list. */
export const FAULTS: Readonly<Record<string, readonly Fault[]>> = {
  'missed-once': MISSED_ONCE,
  broker: BROKER,
  client: CLIENT,
  control: CONTROL,
  apply: APPLY,
  resources: RESOURCES,
  state: STATE,
  history: HISTORY,
  log: LOG,
  wire: WIRE,
  access: ACCESS,
  tls: TLS,
  cli: CLI,
  layout: LAYOUT,
  walk: WALK,
  pools: POOLS,
  raft: RAFT,
  placement: PLACEMENT,
  'round-4': ROUND_4,
  'round-5': ROUND_5,
  'round-6': ROUND_6,
  'fixes-undone': FIXES_UNDONE,
};
