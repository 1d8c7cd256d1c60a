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
export { DiskWatch, LOOK_EVERY_MS, type DiskStatus } from './disk/watch.ts';
export { FrontDoor, type Surfaces } from './front-door.ts';
export { LocalNode } from './local-node.ts';
export {
  askForChange,
  MAX_GROUP_MEMBERS,
  rejoinLostMembers,
  serveMembership,
  type Applicant,
} from './members/membership.ts';
export { serveSnapshot } from './members/member-snapshot.ts';
export { askPeer, MAX_CALL_BYTES, serveToPeers, type PeerCaller } from './peer-caller.ts';
export { handOver, serveTransfer, successors } from './members/transfer.ts';
export { Activity, reported, timeApply, type OpenWatch } from './activity.ts';
export { recordElections } from './members/group-history.ts';
