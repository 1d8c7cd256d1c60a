export type * from './broker-services.ts';
export type * from './operator-services.ts';
export type * from './services.ts';
export { findGroup, readGroup } from './members/bootstrap.ts';
export { ClusterTime } from './cluster-time.ts';
export type {
  ControlNode,
  GroupMember,
  LeaderStatus,
  RaftStatusView,
  WaitingMember,
} from './control-node.ts';
export { CpuWatch, type CpuStatus } from './cpu-watch.ts';
export { watchDisk } from './disk/guard.ts';
export { POLL_EVERY_MS, type DiskStatus } from './disk/watch.ts';
export { ClientListener, type Surfaces } from './client-listener.ts';
export { followLeaderTime } from './leader-time.ts';
export { LocalNode } from './local-node.ts';
export { askObservations } from './observe.ts';
export { askForChange, MAX_GROUP_MEMBERS, rejoinLostMembers, serveMembership } from './members/membership.ts';
export { serveSnapshot } from './members/member-snapshot.ts';
export { askPeer, MAX_CALL_BYTES, serveToPeers, type PeerCaller } from './peer-caller.ts';
export { handOver, serveTransfer, successors } from './members/transfer.ts';
export { Activity, reported, timeApply, type OpenWatch } from './activity.ts';
export { logLeadership, recordElections } from './members/group-history.ts';
export { HoldFile, holdRefusal, holdsAt, laterHold, nextHold } from './version/hold.ts';
export { raiseWhenPossible } from './version/rise.ts';
export { commonVersion, obstacles, serveVersion, surveyVersions, type Survey } from './version/survey.ts';
export { compareClocks } from './clocks/compare.ts';
export { NO_CLOCKS, WallClocks, type ClockStatus } from './clocks/wall-clocks.ts';
export { tokenCreation } from './clocks/token-creation.ts';
export { addZerosLater } from './level-zeros.ts';
export { ClientAddresses } from './members/client-addresses.ts';
