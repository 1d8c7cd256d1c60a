export { AdminClient, type AdminClientOptions } from './admin/admin-client.ts';
export type { AdminAnswer } from './admin/admin-link.ts';
export type { AdminArguments, AdminMethod, AdminParams, AdminResult } from './admin/admin-methods.ts';
export { BrokerClient } from './session/broker-client.ts';
export type { BrokerClientHandlers, BrokerClientOptions } from './session/broker-client-options.ts';
export { ERRORS, EvenkeelError, type ErrorCode } from '../errors.ts';
export { createSystemClock, type Clock, type Timer } from '../platform/clock.ts';
export { createWebSocketNet } from '../platform/net/websocket-net.ts';
export type { Net } from '../platform/net/net.ts';
export { createSystemRandom, type Random } from '../platform/random.ts';
export type { BrokerView, ViewUpdate } from './session/broker-view.ts';
export type { CopyStatus } from './session/copy-states.ts';
export type { UnservedShard } from './session/unserved-report.ts';
export type {
  CopyAddress,
  CopyState,
  DiskHealth,
  FailedCopy,
  Lifecycle,
  Move,
} from '../../placement/model/index.ts';
export type {
  BrokerAnswers,
  CopyAddressMessage,
  CopyReportMessage,
  DiscardMessage,
  HistoryPosition,
  Inventory,
  InventoryResource,
  KeptMessage,
  LinksMessage,
  LoadReportMessage,
  CertificateMessage,
  RequestCountsMessage,
  FollowerWaitMessage,
  TypicalTimeMessage,
  Registration,
  ShardReportMessage,
  ShardResult,
  WatchedAssignment,
  WatchedBroker,
} from '../protocol/index.ts';
export type { StoreCount } from './session/store-count.ts';
export type { TokenSource } from './connecting/token-source.ts';
export { appendRefusal } from './session/min-in-sync.ts';
export type { Closed, CloseOptions } from './session/shutdown.ts';
export type { ConnectionOptions } from './connecting/connection-options.ts';
export { shardOf } from './keys.ts';
export { ownerHeaders, type Owner } from './owner.ts';
export { joinCluster, type Worker } from './worker/worker.ts';
export type { BrokerMetric, WorkerMetric } from './metrics.ts';
export type { WorkerEvent, WorkerState } from './worker/monitor.ts';
export type {
  ActiveShard,
  CallHandlers,
  IncomingShard,
  NewShard,
  OwnedShard,
  RequestShard,
  ResourceOptions,
  RunOptions,
  ServedShard,
  Work,
  WorkerOptions,
} from './worker/options.ts';
export type { AnswerOf, CallOptions, MessageOf } from './calls/options.ts';
export type { ExitOptions } from './worker/exit.ts';
export type { KeyCall, KeyedState, KeyShard, StateByKeyOptions } from './worker/keys/options.ts';
export { stateByKey } from './worker/keys/state-by-key.ts';
export type { RequestKey, RequestRoute, ServeOptions, UpgradeOptions } from './http/options.ts';
export { proxyRequest, proxyUpgrade, type ProxyOptions } from './http/proxy.ts';
export { connectRouter, type Router, type RouterOptions } from './router/router.ts';
export type { Follower, Target } from './router/routes.ts';
export type { Attempt, SendOptions } from './router/send.ts';
export { startBroker, type Broker } from './kit/start-broker.ts';
export type { BrokerOptions } from './kit/options.ts';
export type { Appended, AppendOptions, ReadResult } from './kit/data-api.ts';
export type { LocalCopy } from './kit/broker-options.ts';
export type { BrokerLog } from './replica/log.ts';
export type {
  Awaitable,
  BrokerStorage,
  DiskSpace,
  DroppedLog,
  EpochStarts,
  FoundLog,
  LogId,
  LogStorage,
  NoteName,
  RunningCheck,
  StoredRecord,
} from './kit/storage/storage.ts';
export { storageChecks, type StorageCheck, type StorageCheckOptions } from './kit/storage/checks.ts';
export { manageCopies, type ManagedCopies } from './copies/manage-copies.ts';
export type { GateOptions } from './copies/gate.ts';
export type { CopiesOptions } from './copies/options.ts';
export type { Copy, Following, NewCopy, Peer, Position, Progress } from './copies/copy.ts';
