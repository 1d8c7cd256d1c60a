// An entry point exports what the manual or an example uses, and the types in those signatures.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const EXPORTS = {
  '.': {
    values: `
      ERRORS EvenkeelError VERSION createLevelDisk createLogger createSystemClock createSystemRandom
      createWebSocketNet readServeConfig startNode`,
    types: 'ErrorCode Logger NodeOptions RunningNode ServeConfig',
  },
  './raft': {
    values: `
      DEFAULT_LIMITS MemoryStorage NO_MEMBERS RaftError RaftInvariantError RaftNode checkedLimits
      decodeConfiguration encodeConfiguration isQuorum isSameSnapshot newGroup`,
    types: `
      Applied Clock Configuration ConfigurationChange Entry EntryKind HardState MemberId MemberRecord
      Message ProgressState ProgressStatus RaftErrorCode RaftLimits RaftNodeOptions RaftState RaftStatus
      RaftStorage Random RestoreSteps Role Snapshot SnapshotMeta SnapshotWriter StateMachine StorageWrite
      StoredState Timer Transport TransportHandler`,
  },
  './placement': {
    values: 'Cluster EventRefused Planner planFile simulate',
    types: `
      Assignment Broker ClusterFile Phase PlacementSnapshot Plan PlannedMove Policy Reports Resource
      SimulateOptions Simulation Step WhatIfEvent`,
  },
  './client': {
    values: `
      AdminClient BrokerClient ERRORS EvenkeelError appendRefusal connectRouter createSystemClock
      createSystemRandom createWebSocketNet joinCluster manageCopies ownerHeaders proxyRequest proxyUpgrade
      shardOf startBroker stateByKey storageChecks`,
    types: `
      ActiveShard AdminAnswer AdminArguments AdminClientOptions AdminMethod AdminParams AdminResult
      AnswerOf AppendOptions Appended Attempt Awaitable Broker BrokerAnswers BrokerClientHandlers BrokerClientOptions
      BrokerLog BrokerMetric BrokerOptions BrokerStorage BrokerView CallHandlers CallOptions
      CertificateMessage Clock CloseOptions Closed
      ConnectionOptions CopiesOptions Copy CopyAddress CopyAddressMessage CopyReportMessage CopyState
      CopyStatus DiscardMessage DiskHealth DiskSpace DroppedLog EpochStarts ErrorCode ExitOptions FailedCopy
      Follower FollowerWaitMessage Following FoundLog GateOptions
      HistoryPosition IncomingShard Inventory InventoryResource KeptMessage
      KeyCall KeyShard KeyedState Lifecycle LinksMessage LoadReportMessage LocalCopy LogId LogStorage
      ManagedCopies MessageOf Move Net NewCopy NewShard NoteName OwnedShard Owner
      Peer Position Progress ProxyOptions Random
      ReadResult Registration RequestCountsMessage RequestKey RequestRoute RequestShard ResourceOptions Router
      RouterOptions RunOptions RunningCheck SendOptions ServeOptions ServedShard ShardReportMessage
      ShardResult StateByKeyOptions StorageCheck StorageCheckOptions StoreCount StoredRecord Target Timer
      TokenSource TypicalTimeMessage UnservedShard UpgradeOptions ViewUpdate WatchedAssignment WatchedBroker Work Worker
      WorkerEvent WorkerMetric WorkerOptions WorkerState`,
  },
  './postgres': {
    values: 'TABLES_SQL createTables postgresStore',
    types: 'AlarmTry Change Documents Edit Pool PostgresStoreOptions TableOptions',
  },
  './cluster-file': {
    values: 'EvenkeelError parseClusterFile parseEvents',
    types: 'ClusterFile WhatIfEvent',
  },
  './testing': {
    values: 'startTestCluster',
    types: 'TestCluster TestClusterOptions',
  },
};

const read = (path: string): string => readFileSync(join(import.meta.dirname, '..', path), 'utf8');
const LIST = /^export (type )?\{([^}]*)\} from/gm;

/** Reads the names from the source, because types leave no trace in a loaded module. */
function exportsOf(built: string): { values: string[]; types: string[] } {
  const source = read(built.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts'));
  expect(source.replaceAll(LIST, ''), 'every export is in a list of names').not.toMatch(/^export /m);
  const found = { values: [] as string[], types: [] as string[] };
  for (const [, allAreTypes, list] of source.matchAll(LIST))
    for (const [, isType, name] of list.matchAll(/(type )?(?:\w+ as )?(\w+)/g))
      found[(allAreTypes ?? isType) ? 'types' : 'values'].push(name);
  return { values: found.values.sort(), types: found.types.sort() };
}

it('each entry point exports these names, and no others', () => {
  const { './package.json': _manifest, ...entries } = JSON.parse(read('package.json')).exports;
  expect(Object.keys(entries)).toEqual(Object.keys(EXPORTS));
  const words = (text: string): string[] => text.trim().split(/\s+/);
  for (const [entry, { values, types }] of Object.entries(EXPORTS))
    expect(exportsOf(entries[entry].default), entry).toEqual({ values: words(values), types: words(types) });
});
