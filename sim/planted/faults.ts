/** A change of the sources: `find` occurs exactly once in `file`. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A fault that the simulator must find. */
export interface PlantedFault {
  readonly name: string;
  /** What is broken. */
  readonly fault: string;
  /** Consensus alone, or the whole system. */
  readonly target: 'raft' | 'server';
  /** How many seeds may be needed: about three times the seed that finds it, and at least 10. */
  readonly seeds: number;
  /** The kinds of fault that find it sooner, as `--only` takes them. */
  readonly only?: string;
  readonly edits: readonly Edit[];
}

/** One fault for each invariant that the simulator checks. */
export const PLANTED_FAULTS: readonly PlantedFault[] = [
  // Consensus
  {
    name: 'two-votes-a-term',
    fault: 'a member votes twice in one term',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'raft/core/election.ts',
        find: 'const free = core.votedFor === from || (core.votedFor === null && core.leaderId === null);',
        replace: 'const free = core.leaderId === null || core.votedFor === from;',
      },
    ],
  },
  {
    name: 'vote-not-persisted',
    fault: 'a member grants a vote before it is on disk',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'raft/core/election.ts',
        find: "core.sendAfter(core.hardStateWriteId, from, { type: 'voteReply', granted: true });",
        replace: "core.send(from, { type: 'voteReply', granted: true });",
      },
    ],
  },
  {
    name: 'votes-without-log-check',
    fault: "no voter looks at the candidate's log",
    target: 'raft',
    seeds: 15,
    edits: [
      {
        file: 'raft/core/log.ts',
        find: 'return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);',
        replace: 'return lastTerm + lastIndex >= 0;',
      },
    ],
  },
  {
    name: 'half-is-a-quorum',
    fault: 'half of an even number of voters elects a leader',
    target: 'raft',
    seeds: 20,
    edits: [
      {
        file: 'raft/core/quorum.ts',
        find: 'const needed = (voters.length >> 1) + 1;',
        replace: 'const needed = (voters.length + 1) >> 1;',
      },
    ],
  },
  {
    name: 'deaf-member-deposes',
    fault: 'a member that is cut off raises its term at each timeout and deposes the leader when it returns',
    target: 'raft',
    seeds: 35,
    only: 'isolate',
    edits: [
      {
        file: 'raft/core/election.ts',
        find: 'if (mayCampaign(core)) startPreVote(core);',
        replace: 'if (mayCampaign(core)) campaign(core, true);',
      },
    ],
  },
  {
    name: 'ack-before-sync',
    fault: 'a follower acknowledges entries before they are on disk',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'raft/core/follower.ts',
        find: 'const index = Math.min(core.matchedIndex, log.durableIndex);\n  const whole = core.matchedIndex <= log.durableIndex;',
        replace: 'const index = core.matchedIndex;\n  const whole = true;',
      },
    ],
  },
  {
    name: 'leader-counts-unsynced',
    fault: 'a leader counts its own entries before they are on its disk',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'raft/core/replication.ts',
        find: 'if (id === core.id) return core.log.durableIndex;',
        replace: 'if (id === core.id) return core.log.lastIndex;',
      },
    ],
  },
  {
    name: 'commit-old-terms',
    fault: 'a leader commits an entry of an earlier term by counting its copies (paper, figure 8)',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'raft/core/replication.ts',
        find: 'if (reached <= before || log.termAt(reached) !== core.term) return;',
        replace: 'if (reached <= before) return;',
      },
    ],
  },
  {
    name: 'previous-term-unchecked',
    fault: 'a follower accepts an append without comparing the entry before it',
    target: 'raft',
    seeds: 55,
    edits: [
      {
        file: 'raft/core/follower.ts',
        find: 'if (log.termAt(rest.prevIndex) !== rest.prevTerm) {',
        replace: 'if (log.termAt(rest.prevIndex) === null) {',
      },
    ],
  },
  {
    name: 'resolves-on-append',
    fault: 'a proposal resolves when it is appended, not when it is applied',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'raft/node/proposals.ts',
        find: 'this.#placed.set(index, proposal);',
        replace:
          "this.#placed.set(index, proposal);\n      proposal.resolve({ index, term, result: { type: 'written' } });",
      },
    ],
  },
  {
    name: 'read-without-quorum',
    fault: 'a leader answers reads without asking a quorum',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'raft/core/replication.ts',
        find: 'id === core.id ? core.leaderReads.round : (core.progress.get(id)?.ackedRound ?? 0);',
        replace: 'core.progress.size >= 0 || id === core.id ? core.leaderReads.round : 0;',
      },
    ],
  },
  {
    name: 'read-before-noop',
    fault: 'a new leader answers reads before an entry of its own term is committed',
    target: 'raft',
    seeds: 15,
    edits: [
      {
        file: 'raft/core/replication.ts',
        find: 'return core.log.commitIndex >= core.termStartIndex;',
        replace: 'return core.termStartIndex > 0;',
      },
    ],
  },
  {
    name: 'checksum-not-checked',
    fault: 'a node accepts entries with a wrong checksum',
    target: 'raft',
    seeds: 10,
    edits: [
      {
        file: 'src/log/records.ts',
        find: 'return crc32(value.subarray(CRC_BYTES)) === value.readUInt32BE(0) ? value : null;',
        replace: 'return crc32(value.subarray(CRC_BYTES)) >= 0 ? value : null;',
      },
    ],
  },
  {
    name: 'snapshot-of-the-future',
    fault: 'a snapshot claims to cover one entry more than it does',
    target: 'raft',
    seeds: 35,
    edits: [
      {
        file: 'raft/node/snapshots.ts',
        find: 'const meta = core.snapshotAt(applier.appliedIndex);',
        replace: 'const meta = core.snapshotAt(Math.min(applier.appliedIndex + 1, core.log.commitIndex));',
      },
    ],
  },
  {
    name: 'lying-chunks-believed',
    fault: 'nobody compares the checksum of a received snapshot with the offered one',
    target: 'raft',
    seeds: 30,
    only: 'snapshotInterrupted',
    edits: [
      {
        file: 'src/log/chunk-writer.ts',
        find: 'if (this.#options.isReceived && (stored.bytes !== snapshot.bytes || stored.crc !== snapshot.crc)) {',
        replace: 'if (this.#options.isReceived && stored.bytes !== snapshot.bytes) {',
      },
    ],
  },
  {
    name: 'members-without-joint',
    fault: 'several voters change in one step',
    target: 'raft',
    seeds: 10,
    only: 'membersChange,kill,isolate,transfer,slowLink,strand',
    edits: [
      {
        file: 'raft/core/configuration.ts',
        find: 'return moved.length > 1 ? enterJoint(configuration, changes) : simpleChange(configuration, changes);',
        replace: 'return moved.length > 1 ? target : simpleChange(configuration, changes);',
      },
    ],
  },
  {
    name: 'members-learners-commit',
    fault: 'learners count towards the quorum of a commit',
    target: 'raft',
    seeds: 30,
    only: 'membersChange,kill,isolate,transfer,slowLink,strand',
    edits: [
      {
        file: 'raft/core/replication.ts',
        find: 'const reached = committedIndex(log.configuration, (id) => matchOf(core, id));',
        replace:
          'const voters = [...log.configuration.voters, ...log.configuration.learners];\n  const reached = committedIndex({ ...log.configuration, voters }, (id) => matchOf(core, id));',
      },
    ],
  },
  // Nodes
  {
    name: 'old-directory-let-in',
    fault: 'a member on a copy of its disk from before its last start takes part again',
    target: 'server',
    seeds: 10,
    only: 'memberRestored',
    edits: [
      {
        file: 'src/wire/peer/admission.ts',
        find: '(bootCount < known.count || (bootCount === known.count && bootId !== known.id))',
        replace: 'bootCount < known.count',
      },
    ],
  },
  {
    name: 'session-forgets',
    fault: 'a repeated request runs again',
    target: 'server',
    seeds: 50,
    edits: [
      {
        file: 'src/apply/session.ts',
        find: "if (known !== 'new') return known;",
        replace: "if (known !== 'new' && session < 0) return known;",
      },
    ],
  },
  {
    name: 'generation-unchecked',
    fault: 'a planned step is written although its row has changed',
    target: 'server',
    seeds: 10,
    edits: [
      {
        file: 'placement/model/shard/write.ts',
        find: 'if (step.expect !== generation) {',
        replace: 'if (step.expect < 0) {',
      },
    ],
  },
  {
    name: 'disk-leader-stays',
    fault: 'a leader never hands over because of its disk',
    target: 'server',
    seeds: 10,
    only: 'leaderDiskHangs',
    edits: [
      {
        file: 'src/node/disk/guard.ts',
        find: 'if (member === self && nowMs - firstMs >= PATIENCE_MS) this.#handOver(nowMs);',
        replace: 'if (member === self && firstMs > nowMs) this.#handOver(nowMs);',
      },
    ],
  },
  {
    name: 'unheard-is-silent',
    fault: 'a new Raft leader moves the shards of brokers that it has not heard yet',
    target: 'server',
    seeds: 10,
    // A broker lists a shard only after its last leader's lease, so it takes workers to show the fault.
    only: 'unequalNodes',
    edits: [
      {
        file: 'src/control/leases/liveness.ts',
        find: 'const enoughMs = usualWaitMs(this.#timings, this.#record);',
        replace:
          'if (contact.session === null) return true;\n    const enoughMs = usualWaitMs(this.#timings, this.#record);',
      },
      {
        file: 'src/control/leases/liveness.ts',
        find: 'if (!row.imported && untilMs > nowMs) until.set(row.id, untilMs);',
        replace: 'if (!row.imported && untilMs > nowMs + 1e9) until.set(row.id, untilMs);',
      },
    ],
  },
  // Brokers
  {
    name: 'acknowledged-by-one',
    fault: 'a leader acknowledges a record that only it has',
    target: 'server',
    seeds: 10,
    edits: [
      {
        file: 'src/client/replica/in-sync.ts',
        find: 'for (const id of requiredCopies(state)) {',
        replace: 'for (const id of requiredCopies(state).slice(0, 0)) {',
      },
    ],
  },
  {
    name: 'copy-acknowledges-early',
    fault: 'a copy acknowledges records before its disk has them',
    target: 'server',
    seeds: 10,
    edits: [
      {
        file: 'src/client/kit/copy/sink.ts',
        find: 'const end = await log.appendAt(message.from, records);',
        replace:
          'const end = message.from === log.end ? log.end + records.length : null;\n        void log.appendAt(message.from, records);',
      },
    ],
  },
  {
    name: 'in-sync-too-early',
    fault: 'a copy that lacks records is reported in sync',
    target: 'server',
    seeds: 10,
    edits: [
      {
        file: 'src/client/kit/led-shard.ts',
        find: 'if (!this.#set.isWhole(broker)) return false;',
        replace: '',
      },
    ],
  },
  {
    name: 'reads-beyond-acknowledged',
    fault: 'a read shows records that are not acknowledged yet',
    target: 'server',
    seeds: 10,
    edits: [
      {
        file: 'src/client/kit/data-api.ts',
        find: 'const { until, end } = led.readableFrom(start);',
        replace: 'const until = Math.max(led.readableFrom(start).end, led.log.end), end = until;',
      },
    ],
  },
  {
    name: 'lease-from-the-answer',
    fault: "a broker's lease counts from the answer to its heartbeat, not from its sending",
    target: 'server',
    seeds: 10,
    only: 'brokerAnswersLate',
    edits: [
      {
        file: 'src/client/session/heartbeats.ts',
        find: 'lease.renew(sent.moment,',
        replace: 'lease.renew(lease.moment(),',
      },
    ],
  },
  {
    name: 'evicted-lease-ignored',
    fault: 'the shards of an evicted broker fail over before its lease has run out',
    target: 'server',
    seeds: 15,
    only: 'brokerEvicted',
    edits: [
      {
        file: 'src/command/leases.ts',
        find: 'return hasEndedOnLease(row)',
        replace: 'return hasEndedOnLease(row) && !row.evicted',
      },
    ],
  },
  {
    name: 'new-store-keeps-marks',
    fault: 'a broker that returns with a new store stays in sync',
    target: 'server',
    seeds: 55,
    edits: [
      {
        file: 'src/apply/brokers/lifecycle.ts',
        find: "if ((before.imported && before.storeId === null) || store === 'same') {",
        replace:
          "if ((before.imported && before.storeId === null) || store === 'same' || before.incarnation > 0) {",
      },
    ],
  },
  {
    name: 'uncompared-copy-leads',
    fault: 'a broker that returns first after an unclean stop leads without a comparison',
    target: 'server',
    seeds: 20,
    only: 'brokerReturnsFirst',
    edits: [
      {
        file: 'src/client/replica/identity.ts',
        find: 'return starts === 0 || stoppedAt === starts;',
        replace: 'return starts >= 0 || stoppedAt === starts;',
      },
    ],
  },
  {
    name: 'read-without-round',
    fault: 'a leader answers a read on its lease alone, although its failover does not wait for that',
    target: 'server',
    seeds: 20,
    only: 'brokerDeposed',
    edits: [
      {
        file: 'src/client/kit/data-api.ts',
        find: 'if (led.row.exclusive !== false) await led.rounds.join();',
        replace: 'await Promise.resolve();',
      },
    ],
  },
  {
    name: 'listed-during-old-lease',
    fault: 'a new leader lists its shard while the old leader still has a lease',
    target: 'server',
    seeds: 20,
    only: 'brokerDeposed',
    edits: [
      {
        file: 'src/client/replica/confirmer.ts',
        find: 'return (this.#leasedUntilMs.get(led) ?? 0) <= this.#clock.now();',
        replace: 'return this.#leasedUntilMs.get(led) !== -1;',
      },
    ],
  },
  {
    name: 'waiters-below-min-in-sync',
    fault: 'an append that waits is acknowledged after its shard has fallen below minInSync',
    target: 'server',
    seeds: 15,
    only: 'belowMinInSync',
    edits: [
      {
        file: 'src/client/kit/led-shard.ts',
        find: 'if (this.#set.refusal !== null) {',
        replace: 'if (false) {',
      },
    ],
  },
  {
    name: 'fenced-too-early',
    fault: 'a shard is fenced once its destination lacks few records, even if they arrive slowly',
    target: 'server',
    seeds: 10,
    only: 'brokerThinLink',
    edits: [
      {
        file: 'placement/walk/fence.ts',
        find: 'if (lagRecords === null || lagRecords > fenceMaxLagRecords) return false;\n  const seconds = (fenceTimeoutMs * FENCED_PART) / 1_000;\n  return lagRecords <= (copiedPerSecond ?? 0) * seconds;',
        replace:
          'const seconds = (fenceTimeoutMs * FENCED_PART) / 1_000;\n  return lagRecords !== null && lagRecords <= fenceMaxLagRecords + 0 * (copiedPerSecond ?? 0) * seconds;',
      },
    ],
  },
  {
    name: 'mute-leader-kept',
    fault:
      'a leader that sends heartbeats but never confirms keeps the shard, although another copy is in sync',
    target: 'server',
    seeds: 10,
    only: 'brokerMutedInHandOver',
    edits: [
      {
        file: 'placement/walk/promote.ts',
        find: 'return !hasServed && pass.cluster.resourceOf(row.shard).durable;',
        replace: 'return false;',
      },
    ],
  },
  // Recoveries
  {
    name: 'displaced-copy-cut',
    fault: 'a copy is cut to the length of an adopted one',
    target: 'server',
    seeds: 30,
    only: 'operatorMistakes',
    edits: [
      {
        file: 'src/client/kit/shard-keeper.ts',
        find: 'if (!keep && beginAt === undefined && (end === 0',
        replace: 'if (beginAt === undefined && (end === 0',
      },
    ],
  },
  {
    name: 'unknown-stream-deleted',
    fault: 'a restored cluster takes every stream that its backup lacks for deleted',
    target: 'server',
    seeds: 10,
    only: 'operatorMistakes',
    edits: [
      {
        file: 'src/control/registration/continuity.ts',
        find: 'return { isBehind: false, seenRevision: seen?.revision ?? 0 };',
        replace: 'return { isBehind: true, seenRevision: seen?.revision ?? 0 };',
      },
    ],
  },
  {
    name: 'kept-copy-unnamed',
    fault: 'health does not name the copies that a broker keeps aside',
    target: 'server',
    seeds: 10,
    only: 'operatorMistakes',
    edits: [
      {
        file: 'src/health/history.ts',
        find: '...keptChecks(state)]',
        replace: '...keptChecks(state).slice(1)]',
      },
    ],
  },
  {
    name: 'epochs-from-a-counter',
    fault: 'nodes that have gone back count through the same epochs again',
    target: 'server',
    seeds: 10,
    only: 'operatorMistakes',
    edits: [{ file: 'src/apply/epochs.ts', find: 'floor < MAX_KEPT_COUNTER ? floor : 0', replace: '0' }],
  },
  {
    name: 'read-records-change',
    fault: 'a copy passes for a part of a log by its length alone, and leads later',
    target: 'server',
    seeds: 30,
    only: 'operatorMistakes',
    edits: [
      {
        file: 'src/client/kit/copy/comparisons.ts',
        find: 'if (end <= log.end && log.epochBefore(end) === lastEpoch) return end;',
        replace: 'if (end <= log.end) return end;',
      },
      {
        file: 'src/client/kit/copy/comparisons.ts',
        find: "differ(own, request) ? 'differs' : 'continues'",
        replace: "'continues'",
      },
    ],
  },
  {
    name: 'acknowledged-records-cut',
    fault: 'a broker cuts records that it has acknowledged, for a leader that has gone back to a snapshot',
    target: 'server',
    seeds: 10,
    only: 'operatorMistakes',
    edits: [
      {
        file: 'src/client/kit/shard-keeper.ts',
        find: 'end < catalog.acknowledgedEnd(log)',
        replace: 'false',
      },
      // The comparison after an unclean stop would keep such a broker from leading.
      {
        file: 'src/client/replica/identity.ts',
        find: 'return starts === 0 || stoppedAt === starts;',
        replace: 'return starts >= 0 || stoppedAt === starts;',
      },
    ],
  },
  {
    name: 'unequal-copies-in-sync',
    fault: 'a follower stores old records under the present epoch, and no digest is compared',
    target: 'server',
    seeds: 10,
    only: 'operatorMistakes',
    edits: [
      {
        file: 'src/client/kit/copy/sink.ts',
        find: '({ epoch: of, payload })',
        replace: '({ epoch, payload })',
      },
      {
        file: 'src/client/kit/copy/comparisons.ts',
        find: 'const to = this.#commonEnd(request);',
        replace:
          'if (end <= this.#log.end) return onVerdict({ kind: "continues" }); const to = this.#commonEnd(request);',
      },
    ],
  },
  {
    name: 'any-backup-continues',
    fault: 'a backup replaces that of another history',
    target: 'server',
    seeds: 10,
    only: 'operatorMistakes',
    edits: [
      {
        file: 'src/backup/descent.ts',
        find: 'if (earlier.isBlank) return true;',
        replace: 'if (!later.isBlank) return true;',
      },
    ],
  },
  // Resources that are not exclusive
  {
    name: 'all-serve-without-lease',
    fault: 'the leader of an exclusive shard serves without a lease too',
    target: 'server',
    seeds: 10,
    only: 'brokerCut',
    edits: [
      {
        file: 'src/client/kit/served-shards.ts',
        find: 'row?.exclusive === false && client.mayServeWithoutLease',
        replace: 'client.mayServeWithoutLease',
      },
    ],
  },
  {
    name: 'no-shard-waits-for-lease',
    fault: 'an exclusive shard does not wait for the lease of a broker that was declared down early',
    target: 'server',
    seeds: 10,
    // A replicated shard is fenced by its copies, so it takes workers to show the fault.
    only: 'workers,brokerBreakLinks,brokerCut',
    edits: [
      {
        file: 'placement/walk/promote.ts',
        find: 'pass.cluster.resourceOf(row.shard).exclusive === false',
        replace: 'pass.cluster.resourceOf(row.shard) !== undefined',
      },
      {
        file: 'src/control/outages/lost-connections.ts',
        find: 'export const RETURN_MS = 250;',
        replace: 'export const RETURN_MS = 2;',
      },
    ],
  },
  {
    name: 'leader-drops-copy-alone',
    fault: 'a leader stops waiting for a copy that has left it, without a word of the nodes',
    target: 'server',
    seeds: 10,
    only: 'brokerCut',
    edits: [
      {
        file: 'src/client/replica/in-sync.ts',
        find: 'if (id !== state.self) end = Math.min',
        replace: 'if (id !== state.self && state.copies.get(id)?.isAttached !== false) end = Math.min',
      },
    ],
  },
  {
    name: 'deposed-leader-never-learns',
    fault: 'a broker that has lost its lease never registers again, and serves on',
    target: 'server',
    seeds: 10,
    only: 'brokerCut',
    edits: [
      {
        file: 'src/client/session/refusals.ts',
        find: "if (code === 'must_register' && kind === 'resume') return 'register';",
        replace: "if (code === 'must_register' && kind === 'resume') return 'retry';",
      },
      {
        file: 'src/client/session/registrar.ts',
        find: 'this.#isRefused = true;\n    if (sentAtMs !== null)',
        replace: 'if (sentAtMs !== null)',
      },
    ],
  },
  // Conditions
  {
    name: 'hung-shard-called-served',
    fault: 'a shard that hangs in onActivate is called served',
    target: 'server',
    seeds: 30,
    only: 'workers',
    edits: [
      {
        file: 'placement/model/shard/condition.ts',
        find: ' ?? facts.reported ?? null;',
        replace: ' ?? null;',
      },
    ],
  },
  {
    name: 'served-without-quorum',
    fault: 'a node without a quorum goes by its last rows',
    target: 'server',
    seeds: 60,
    edits: [
      {
        file: 'src/views/conditions.ts',
        find: 'isStale: this.observed === null,',
        replace: 'isStale: false,',
      },
    ],
  },
  {
    name: 'served-shard-called-unserved',
    fault: 'a shard is called unserved while it lacks a copy',
    target: 'server',
    seeds: 10,
    // The shard must lack its copy, at one epoch, for longer than a false statement may last.
    only: 'brokerCopiesRefused',
    edits: [
      {
        file: 'src/views/conditions.ts',
        find: 'row && waitsForDisks(row) ? afterRestore',
        replace: "row && row.inSync.length < row.replicas.length ? 'awaits_disks'",
      },
    ],
  },
  {
    name: 'revived-with-old-rows',
    fault: 'a worker that returns gets a lease before it has seen which shards it has lost',
    target: 'server',
    seeds: 20,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'src/control/leases/heartbeats.ts',
        find: 'leaseFromRevision: row.revision',
        replace: 'leaseFromRevision: 0',
      },
    ],
  },
  // Containment
  {
    name: 'own-clock-decides',
    fault: 'a leader takes epochs from its own wall clock, although the other clocks outvote it',
    target: 'server',
    seeds: 40,
    only: 'wrongClocks',
    edits: [{ file: 'src/server.ts', find: '{ ...options, clock: clocks.agreed }', replace: 'options' }],
  },
  {
    name: 'known-epochs-ignored',
    fault: 'a restored cluster stays below the epochs that a returning worker knows',
    target: 'server',
    seeds: 40,
    only: 'wrongClocks',
    edits: [
      {
        file: 'src/control/registration/register.ts',
        find: 'if (rise !== null) await leaderTerm.propose(rise);',
        replace: '',
      },
    ],
  },
  {
    name: 'death-keeps-lease',
    fault: 'a process sends its last message without giving its lease up',
    target: 'server',
    seeds: 30,
    only: 'workerDeaths',
    edits: [{ file: 'src/client/session/death-reporter.ts', find: 'lease.giveUp();', replace: '' }],
  },
  {
    name: 'death-of-any-predecessor',
    fault: 'the lock of another machine passes for proof of a death',
    target: 'server',
    seeds: 30,
    only: 'workerDeaths',
    edits: [
      {
        file: 'src/control/leases/proofs-of-death.ts',
        find: ' && predecessor === liveness.processOf(row)',
        replace: '',
      },
    ],
  },
  {
    name: 'death-before-lease-ends',
    fault: 'after a closed connection, only half of the lease is waited for',
    target: 'server',
    seeds: 30,
    only: 'workerDeaths',
    edits: [
      {
        file: 'src/control/leases/liveness.ts',
        find: '>= leaseWithMarginsMs(this.#timings)',
        replace: '>= leaseWithMarginsMs(this.#timings) / 2',
      },
    ],
  },
  {
    name: 'successor-ignores-recorded-lease',
    fault: 'a Raft leader judges the leases of its predecessor by its own timings',
    target: 'server',
    seeds: 10,
    only: 'unequalNodes',
    edits: [
      {
        file: 'src/control/leases/long-leases.ts',
        find: 'Math.max(silenceUntilFreeMs(timings), longestLeaseMs)',
        replace: 'Math.max(silenceUntilFreeMs(timings), 0 * longestLeaseMs)',
      },
    ],
  },
  {
    name: 'recorded-lease-lowered-early',
    fault: 'a Raft leader lowers the recorded lease while longer leases still run',
    target: 'server',
    seeds: 10,
    only: 'unequalNodes',
    edits: [
      {
        file: 'src/control/leases/longest-lease.ts',
        find: 'return areOver && ',
        replace: 'return (areOver || true) && ',
      },
    ],
  },
  {
    name: 'move-ignores-work',
    fault: 'a shard is reported idle when a hold ends, although its work still runs',
    target: 'server',
    seeds: 10,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'src/client/worker/running-work.ts',
        find: "return this.isIdle && this.isEmpty ? 'idle' :",
        replace: "return this.isIdle || this.#phase === 'waiting' ? 'idle' :",
      },
    ],
  },
  {
    name: 'outage-blames-workers',
    fault: 'a failure that all workers share counts against each',
    target: 'server',
    seeds: 10,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'placement/service/blame.ts',
        find: "if (!failure.hasHealthyWorker) return 'nobody';",
        replace: "if (!failure.hasHealthyWorker) return 'release';",
      },
    ],
  },
  {
    name: 'poison-never-parked',
    fault: 'a shard that crashes its workers goes on failing over',
    target: 'server',
    seeds: 20,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'placement/service/blame.ts',
        find: "return isEnough && isIndependent && isAlone ? 'shard' : 'worker';",
        replace: "return 'worker';",
      },
    ],
  },
  {
    name: 'parked-on-suspicion',
    fault: 'the first shard of a second crash is parked',
    target: 'server',
    seeds: 20,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'placement/service/blame.ts',
        find: "return isEnough && isIndependent && isAlone ? 'shard' : 'worker';",
        replace: "return suspicion.crashes > 1 ? 'shard' : 'worker';",
      },
    ],
  },
  {
    name: 'release-never-tried',
    fault: 'a new release is ready before it has served a shard',
    target: 'server',
    seeds: 20,
    only: 'serviceTroubles',
    edits: [{ file: 'src/client/worker/session.ts', find: 'trials: true,', replace: 'trials: false,' }],
  },
  {
    name: 'bound-not-kept',
    fault: 'a deploy keeps shards from idle workers without limit',
    target: 'server',
    seeds: 60,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'placement/service/quotas.ts',
        find: 'const MOST_SHARES = 2;',
        replace: 'const MOST_SHARES = 99;',
      },
    ],
  },
  {
    name: 'closing-worker-loads',
    fault: 'a worker that is closing loads the shards that reach it',
    target: 'server',
    seeds: 60,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'src/client/worker/shards.ts',
        find: 'this.#isClosing = this.#preparations === null;',
        replace: '',
      },
    ],
  },
  {
    name: 'no-time-to-save',
    fault: 'a worker that is losing its lease aborts its shards at once',
    target: 'server',
    seeds: 20,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'src/client/worker/session.ts',
        find: 'isLeaseEnding: () => this.#reserveTimer.isSet &&',
        replace: 'isLeaseEnding: () => false &&',
      },
    ],
  },
  {
    name: 'late-request-acknowledged',
    fault: 'a request that has missed the save of its shard succeeds',
    target: 'server',
    seeds: 10,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'src/client/worker/ownership.ts',
        find: 'isLate: this.#serving.isAborted',
        replace: 'isLate: false',
      },
    ],
  },
  {
    name: 'request-uses-up-save',
    fault: 'a slow request leaves its shard no time to be saved',
    target: 'server',
    seeds: 10,
    only: 'serviceTroubles',
    edits: [
      {
        file: 'src/client/worker/ownership.ts',
        find: 'const limitMs = saveMs +',
        replace: 'const limitMs =',
      },
    ],
  },
  {
    name: 'bulk-work-first',
    fault: 'a node that lacks CPU writes plans and fills watches as fast as ever',
    target: 'server',
    seeds: 10,
    only: 'nodesOverloaded',
    edits: [
      {
        file: 'src/platform/net/limits/one-per-turn.ts',
        find: 'if (turnMs < LATE_TURN_MS) run();',
        replace: 'if (turnMs < Infinity) run();',
      },
      { file: 'src/server.ts', find: 'lacksCpu: () => cpu.status.isShort,', replace: '' },
    ],
  },
  {
    name: 'long-lease-not-awaited',
    fault: 'the shards of an evicted worker wait only for a lease of the usual length',
    target: 'server',
    seeds: 10,
    only: 'nodesOverloaded',
    edits: [
      {
        file: 'src/command/leases.ts',
        find: 'longestLeaseMs, longMs);',
        replace: 'longestLeaseMs, 0 * longMs);',
      },
    ],
  },
  {
    name: 'last-gap-stays',
    fault: 'producers never pause for a copy that lacks only the latest writes',
    target: 'server',
    seeds: 20,
    only: 'busyStreams',
    edits: [
      {
        file: 'src/client/kit/led-shard.ts',
        find: "this.row.state === 'active' ? this.#followers.takeNeed() : null",
        replace: 'null',
      },
    ],
  },
  {
    name: 'appends-throttled',
    fault: 'new records count against the limit on a backlog',
    target: 'server',
    seeds: 20,
    only: 'busyStreams',
    edits: [
      {
        file: 'src/client/kit/copy/follower.ts',
        find: 'if (!this.#leader.waitsFor(this.#broker)) this.#throttle.earn(amount);',
        replace: '',
      },
    ],
  },
  {
    name: 'gaining-move-given-up',
    fault: 'the time limit of a move counts from its start, although its copy gains',
    target: 'server',
    seeds: 20,
    only: 'busyStreams',
    edits: [
      {
        file: 'placement/walk/abandon.ts',
        find: 'Math.max(move.startedAtMs, gainedAtMs)',
        replace: 'move.startedAtMs',
      },
    ],
  },
  {
    name: 'start-of-log-ignored',
    fault: 'a leader offers a copy the records that it has trimmed',
    target: 'server',
    seeds: 20,
    only: 'busyStreams',
    edits: [
      {
        file: 'src/client/kit/copy/comparisons.ts',
        find: 'return to > start ? tailStart(start, to) < own : start !== own;',
        replace: 'return to > start && tailStart(start, to) < own;',
      },
    ],
  },
  {
    name: 'link-ignored',
    fault: 'a leader sends records without waiting for its link',
    target: 'server',
    seeds: 10,
    only: 'appendBursts',
    edits: [
      {
        file: 'src/client/kit/copy/link.ts',
        find: 'return this.#connection.bufferedBytes >= FULL_BYTES;',
        replace: 'return this.#connection.bufferedBytes < 0;',
      },
    ],
  },
  {
    name: 'full-disk-ignored',
    fault: 'a leader takes appends until its disk is full',
    target: 'server',
    seeds: 10,
    only: 'brokerDisksFill',
    edits: [
      {
        file: 'src/client/kit/led-shard.ts',
        find: 'if (this.#isDiskFull?.() === true) {',
        replace: 'if (this.#isDiskFull === null) {',
      },
    ],
  },
  {
    name: 'dead-bytes-stay',
    fault: 'a broker refuses appends although it could free the space of trimmed records',
    target: 'server',
    seeds: 10,
    only: 'brokerDisksFill',
    edits: [
      {
        file: 'src/broker/store/record-store.ts',
        find: 'return this.#store.reclaimNow?.(leastBytes) ?? null;',
        replace: 'return null;',
      },
    ],
  },
  {
    name: 'full-broker-leads-on',
    fault: 'a broker whose disk is full gets its leaderships back',
    target: 'server',
    seeds: 10,
    only: 'sickBroker',
    edits: [{ file: 'src/client/kit/store-upkeep.ts', find: 'ROOM_MS = 30_000', replace: 'ROOM_MS = 0' }],
  },
  {
    name: 'slow-link-excused',
    fault: 'every wait for a link is taken off the lag of a copy',
    target: 'server',
    seeds: 10,
    only: 'sickBroker',
    edits: [
      {
        file: 'src/client/kit/copy/follower.ts',
        find: 'if (isTooSlow && leader.canSpare(copy)) return;',
        replace: 'if (isTooSlow && fromMs < 0) return;',
      },
    ],
  },
  {
    name: 'workers-wait-for-layout',
    fault: 'a stopping worker keeps its shards until a long layout has ended',
    target: 'server',
    seeds: 10,
    only: 'slowLayouts',
    edits: [
      {
        file: 'placement/walker.ts',
        find: 'startUrgentHandOvers(pass);',
        replace: 'if (!isLayoutLate) startUrgentHandOvers(pass);',
      },
    ],
  },
  {
    name: 'late-steps-ignore-brokers',
    fault: 'a late step is written although one of its brokers was cordoned or drained meanwhile',
    target: 'server',
    seeds: 30,
    only: 'lateOrders',
    edits: [
      {
        file: 'src/control/passes/premises.ts',
        find: 'row.next.replicas.every(hasSameBroker) &&',
        replace: '',
      },
    ],
  },
  {
    name: 'late-layout-ends-later-order',
    fault: 'the layout for a lost broker ends a cancellation that was ordered while it was being made',
    target: 'server',
    seeds: 30,
    only: 'lateOrders',
    edits: [
      {
        file: 'src/control/passes/premises.ts',
        find: 'return first < 0 ? part :',
        replace: 'return first < Infinity ? part :',
      },
    ],
  },
  {
    name: 'late-steps-ignore-resources',
    fault: 'a late step is written although its resource has changed meanwhile',
    target: 'server',
    seeds: 30,
    only: 'lateOrders',
    edits: [
      {
        file: 'src/control/passes/premises.ts',
        find: 'hasSameResource(splitShard(row.shard).resource) &&',
        replace: '',
      },
    ],
  },
  {
    name: 'postponed-layout-stops-moves',
    fault: 'no move starts while a large cluster postpones its layout',
    target: 'server',
    seeds: 10,
    only: 'brokerCrashLoop',
    edits: [
      {
        file: 'placement/follow.ts',
        find: "awaited !== undefined && awaited !== 'postponed'",
        replace: 'awaited !== undefined',
      },
    ],
  },
  {
    name: 'stop-ignores-check',
    fault: 'a stopping broker leaves a shard alone with a copy that is still being checked',
    target: 'server',
    seeds: 40,
    only: 'lateDamage',
    edits: [
      {
        file: 'src/control/registration/delayed-stops.ts',
        find: 'if (checking.size === 0) return [];',
        replace: 'if (checking.size >= 0) return [];',
      },
    ],
  },
  {
    name: 'failing-loads-ignored',
    fault: 'a worker that cannot load keys keeps its shards',
    target: 'server',
    seeds: 40,
    only: 'storeTroubles',
    edits: [
      {
        file: 'src/control/workers/rules/failing-key-loads.ts',
        find: 'damps(state) ? all.filter(isSuspect)',
        replace: '!damps(state) ? all.filter(isSuspect)',
      },
    ],
  },
  {
    name: 'failed-save-dropped',
    fault: 'a shard moves although its keys could not be saved',
    target: 'server',
    seeds: 40,
    only: 'storeTroubles',
    edits: [
      {
        file: 'src/client/worker/ownership.ts',
        find: 'if (this.pendingSaves !== null) return this.#awaitSaves();',
        replace: '',
      },
    ],
  },
  {
    name: 'value-used-while-unloaded',
    fault: 'a value is used while its unload is open',
    target: 'server',
    seeds: 40,
    only: 'storeTroubles',
    edits: [
      {
        file: 'src/client/worker/keys/key.ts',
        find: "if (this.#phase !== 'loaded' || this.isStale)",
        replace: 'if (!this.hasValue || this.isStale)',
      },
    ],
  },
  {
    name: 'slow-call-given-up',
    fault: 'a load or a save that is only slow is given up, and made again',
    target: 'server',
    seeds: 40,
    only: 'storeTroubles',
    edits: [
      {
        file: 'src/client/worker/keys/key-tools.ts',
        find: 'PATIENCE_MS = 45_000',
        replace: 'PATIENCE_MS = 10_000',
      },
    ],
  },
  {
    name: 'thread-proves-death',
    fault: 'the end of a thread passes for the death of its process',
    target: 'server',
    seeds: 10,
    only: 'workerDeaths',
    edits: [
      {
        file: 'src/client/session/broker-client.ts',
        find: ' && connecting.net.lifetime?.isThread !== true',
        replace: '',
      },
    ],
  },
  {
    name: 'unchecked-broker-acknowledges-alone',
    fault: 'a broker that may be damaged acknowledges records as the only copy in sync',
    target: 'server',
    seeds: 10,
    only: 'lateDamage',
    edits: [
      {
        file: 'src/client/kit/led-shard.ts',
        find: 'else this.#acknowledgeUpTo(acknowledged);',
        replace: 'this.#acknowledgeUpTo(acknowledged);',
      },
    ],
  },
  {
    name: 'returned-follower-is-witness',
    fault: 'a follower that was itself cut off a moment ago is a witness against its leader',
    target: 'server',
    seeds: 100,
    only: 'threeCopies',
    edits: [
      {
        file: 'src/control/outages/witnesses.ts',
        find: 'liveness.steadyForMs(row) >= SILENT_BEATS * liveness.heartbeatMs',
        replace: 'liveness.steadyForMs(row) >= 0',
      },
    ],
  },
  {
    name: 'short-copy-stays-complete',
    fault: 'a leader vouches for a follower that has returned without acknowledged records',
    target: 'server',
    seeds: 100,
    only: 'threeCopies',
    edits: [
      {
        file: 'src/client/kit/led-shard.ts',
        find: "verdict.kind === 'continues' && !hasGoneBack",
        replace: "verdict.kind === 'continues'",
      },
    ],
  },
  {
    name: 'lost-log-leads-on',
    fault: 'a copy that knows of its loss leads before it has seen every complete copy',
    target: 'server',
    seeds: 100,
    only: 'threeCopies',
    edits: [
      {
        file: 'src/client/replica/opening.ts',
        find: 'return this.#unseen(row).length > 0;',
        replace: 'return false;',
      },
    ],
  },
  {
    name: 'complete-copy-forgotten',
    fault: 'the cluster forgets a copy that left the in-sync set with every acknowledged record',
    target: 'server',
    seeds: 100,
    only: 'threeCopies',
    edits: [
      {
        file: 'placement/model/shard/lapsed.ts',
        find: 'inSync.length < minInSync ?',
        replace: 'inSync.length < minInSync - 1 ?',
      },
    ],
  },
  {
    name: 'call-sent-again',
    fault: 'a call is sent again after its connection has broken',
    target: 'server',
    seeds: 40,
    only: 'callTroubles',
    edits: [
      {
        file: 'src/client/calls/link.ts',
        find: 'if (hasAnsweredAll) open.isSent = false;',
        replace: 'open.isSent = false;',
      },
    ],
  },
  {
    name: 'hand-over-awaits-call',
    fault: 'a leaving shard refuses the calls that its own work waits for',
    target: 'server',
    seeds: 30,
    only: 'callTroubles',
    edits: [
      {
        file: 'src/client/worker/tickets.ts',
        find: 'if (number <= this.lastTaken) return true;',
        replace: '',
      },
    ],
  },
  {
    name: 'idle-worker-leaves-first',
    fault: 'in a stop of all workers, an idle one leaves while the handlers of others still call it',
    target: 'server',
    seeds: 30,
    only: 'callTroubles',
    edits: [
      {
        file: 'src/client/worker/shards.ts',
        find: 'othersMayCall() || this.mayCall',
        replace: 'this.mayCall',
      },
    ],
  },
  {
    name: 'hand-over-awaits-turn',
    fault: 'a leaving shard refuses a call that has the turn for which its own work waits',
    target: 'server',
    seeds: 200,
    only: 'callTroubles',
    edits: [
      {
        file: 'src/client/worker/tickets.ts',
        find: 'nowMs < this.#turnsPassUntilMs',
        replace: 'nowMs < 0',
      },
    ],
  },
];
