import { bug, only, type PlantedBug } from './planted-bug.ts';
import { rewriteBugs } from './rewrite-bugs.ts';
import { sessionBugs } from './session-bugs.ts';
import { programBugs } from './program-bugs.ts';
import { replicaBugs } from './replica-bugs.ts';
import { wholeTableBugs } from './whole-table-bugs.ts';
import { shardBugs } from './shard-bugs.ts';
import { sqlBugs } from './sql-bugs.ts';
import { copyBugs } from './copy-bugs.ts';
import { mirrorBugs } from './mirror-bugs.ts';

const replica = 'replication/src/replica/replica.ts';
const loop = 'replication/src/replica/core-loop.ts';
const inbox = 'replication/src/replica/inbox.ts';
const applier = 'replication/src/replica/applier.ts';
const replicaLog = 'replication/src/log/replica-log.ts';
const reads = 'replication/src/replica/reads.ts';
const incoming = 'replication/src/snapshots/incoming-snapshot.ts';
const fetching = 'replication/src/replica/snapshot-fetch.ts';
const pipeline = 'storage/src/log/pipeline.ts';
const router = 'cluster/src/requests/request-router.ts';
const replicated = 'storage/src/log/replicated-effects.ts';
const applyStep = 'storage/src/log/apply-step.ts';

/** Settings for frequent snapshots, with power failures during their installation. */
const installs = { crashInstallPercent: 20, logCacheKb: 1, checkpointKb: 4, cutNode: 15 };
const smallLogs = { registers: 1, logCacheKb: 1, checkpointKb: 4 };
const crashedInstalls = only({
  ...smallLogs,
  crashInstallPercent: 8,
  cutNode: 40,
  engineMs: 20,
  snapshotKbPerSecond: 1000,
});
const lateMessages = only({
  ...smallLogs,
  nodes: 5,
  transfer: 120,
  kill: 60,
  delayMs: 60,
  duplicatePercent: 20,
  reorderPercent: 30,
});
const powerFailures = only({
  ...smallLogs,
  crash: 120,
  checkpointKb: 1,
  segmentKb: 16,
  thinkMs: 30,
});
const leases = only({ registers: 1, leaseMs: 800, depose: 30, cutNode: 60, clients: 8 });

const groupBugs: readonly PlantedBug[] = [
  {
    ...bug('a leader serves a read without a leadership check', [
      router,
      'if (response.isLeadershipConfirmed !== true) await confirm();',
      '',
    ]),
    fixed: { depose: 10, cutNode: 15 },
    test: 'cluster/src/requests/request-router.test.ts',
  },
  {
    ...bug('a leader serves a read before applying all committed entries', [
      'cluster/src/leadership/leadership.ts',
      "this.replica.awaitReadable({ type: 'committed' }, options)",
      'undefined',
    ]),
    test: 'cluster/src/leadership/leadership.test.ts',
  },
  bug('a write of unknown outcome is retried without an idempotency key', [
    router,
    'if (!request.isKeyed) throw outcome.error;',
    '',
  ]),
  {
    ...bug('a forwarded request that may have run counts as not run', [
      'cluster/src/requests/outcome.ts',
      "return isCutOff && error.details['sent'] !== false;",
      'return false;',
    ]),
    test: 'cluster/src/requests/request-router.test.ts',
  },
  {
    ...bug('the log acknowledges before the sync', [
      'wal/src/commit-queue.ts',
      'segment.file.writeDurably(',
      'segment.file.write(',
    ]),
    fixed: powerFailures,
    seeds: 6,
  },
  {
    ...bug(
      'the log does not check payloads',
      [
        'wal/src/scan.ts',
        '|| crc32c(bytes, from, to) !== header.payloadCrc)',
        '|| (crc32c(bytes, from, to) !== header.payloadCrc && header.type === 255))',
      ],
      [
        'wal/src/replay.ts',
        '|| crc32c(bytes, from, to) !== header.payloadCrc)',
        '|| (crc32c(bytes, from, to) !== header.payloadCrc && from < 0))',
      ],
    ),
    fixed: only({
      registers: 1,
      flipBit: 60,
      segmentKb: 16,
      checkpointKb: 2000,
      thinkMs: 20,
      seconds: 10,
    }),
    seeds: 2,
  },
  {
    ...bug('data covered by a failed sync is trusted after a restart', [
      'wal/src/recovery.ts',
      'await last.file.write(at, bytes);',
      '',
    ]),
    fixed: only({ registers: 1, failSync: 60, crash: 40, checkpointKb: 200, segmentKb: 256 }),
    seeds: 2,
  },
  bug('votes are not stored', [
    replicaLog,
    'records.push(this.#stateRecord({ ...this.#state, ...hardState }));',
    'records.push(this.#stateRecord({ ...this.#state, term: hardState.term }));',
  ]),
  bug('the hard state is not stored', [
    replicaLog,
    'if (hardState !== undefined && this.#isNew(hardState))',
    'if (hardState !== undefined && this.#isNew(hardState) && hardState.term < 0)',
  ]),
  bug(
    'the hard state is lost when its records are trimmed',
    [
      replicaLog,
      'if (this.#stateRecords < stateRecordsMax) done();',
      'if (this.#stateRecords < 6) done();',
    ],
    [
      replicaLog,
      'truncateBefore(stateGroupOf(this.#options.shard), this.#writtenState)',
      'truncateBefore(stateGroupOf(this.#options.shard), this.#writtenState + 1)',
    ],
  ),
  bug('a candidate requests votes before its own vote is durable', [
    loop,
    'for (const message of deferVoteRequests(ready.messages)) this.#route(message);',
    'for (const message of ready.messages) this.#route(message);',
  ]),
  {
    ...bug('a replica votes twice in a term', [
      'raft/src/election.ts',
      'if (raft.vote === NONE && raft.lead === NONE) return true;',
      'return true;',
    ]),
    fixed: lateMessages,
    seeds: 5,
  },
  bug('votes are granted to candidates with an outdated log', [
    'raft/src/election.ts',
    'if (mayVote(raft, message) && raft.log.isUpToDate(candidate)) {',
    'if (mayVote(raft, message) && candidate.index >= 0) {',
  ]),
  bug('one replica counts as a quorum for commits', [
    'raft/src/quorum/majority.ts',
    'return reached[count - quorumOf(count)]!;',
    'return reached[count - 1]!;',
  ]),
  bug('followers acknowledge before the log has written', [
    loop,
    'this.#isPersisting = true;',
    'this.#isPersisting = true;\n    for (const { responses } of batch) for (const each of responses) if (each.to !== this.#context.log.state.replicaId) this.send(each.to, [each]);',
  ]),
  bug('commits are acknowledged when they are proposed', [
    pipeline,
    'this.#proposals.add(batch);',
    'this.#proposals.add(batch);\n    for (const each of batch) each.resolve({ index: each.index, timestamp: each.timestamp });',
  ]),
  {
    ...bug('the lease is longer than an election', [
      reads,
      'round.startMs + leaseMs)',
      'round.startMs + 5 * leaseMs)',
    ]),
    fixed: leases,
    seeds: 4,
  },
  {
    ...bug('a restarted replica votes while a lease that it confirmed is valid', [
      inbox,
      'env.clock.monotonicMs() >= this.#votesFromMs ||',
      'env.clock.monotonicMs() >= 0 ||',
    ]),
    fixed: {
      leaseMs: 800,
      killVoter: 120,
      registers: 3,
      lists: 0,
      bank: 0,
      thinkMs: 10,
      delayMs: 2,
    },
    test: 'replication/src/replica/reads.test.ts',
  },
  {
    ...bug('a broken connection triggers an election during a lease', [
      replica,
      'if (timing.leaseMs > 0 || id',
      'if (id',
    ]),
    fixed: leases,
    seeds: 4,
  },
  bug(
    'the lease outlives a transfer and a step down',
    [reads, 'this.#leaseEndMs = Number.NEGATIVE_INFINITY;\n  }', '}'],
    [
      'replication/src/replica/core-state.ts',
      'this.isLeading && this.term !== this.offeredTerm ? this.commitIndex : undefined',
      'this.commitIndex',
    ],
  ),
  bug('strong reads skip ReadIndex', [
    reads,
    'if (this.#readsByLease()) return probe',
    'return probe',
  ]),
  {
    ...bug('a leader reads by an expired lease', [
      reads,
      'index !== undefined && this.#now() < this.#leaseEndMs &&',
      'index !== undefined &&',
    ]),
    fixed: leases,
    seeds: 4,
  },
  bug('reads do not wait until the index is applied', [
    reads,
    'const isReached = (): boolean => machine.applied.index >= index;',
    'const isReached = (): boolean => machine.applied.index >= index - 1000;',
  ]),
  {
    ...bug('reads do not wait for the commit they name', [
      reads,
      'return this.#context.machine.applied.timestamp >= timestamp;',
      'return this.#context.machine.applied.timestamp >= timestamp - 0x10_0000_0000n;',
    ]),
    test: 'replication/src/replica/reads.test.ts',
  },
  {
    ...bug('bounded reads exceed their staleness bound', [
      reads,
      'if (this.#now() - this.#freshMs <= mode.maxLagMs) return;',
      'if (this.#now() - this.#freshMs <= 20 * mode.maxLagMs) return;',
    ]),
    test: 'replication/src/replica/reads.test.ts',
  },
  ...programBugs,
  {
    ...bug('a checkpoint does not drain the apply buffer', [
      'kv/src/buffer/apply-buffer.ts',
      'await this.#drained();\n    await this.inner.flush();',
      'await this.inner.flush();',
    ]),
    fixed: powerFailures,
    seeds: 6,
  },
  {
    ...bug('the filter of timed idempotency keys is trusted after a restart', [
      'storage/src/mvcc/key-filter.ts',
      'timestamp === 0n ? 0 : lastPeriodAt(timestamp) + 1',
      '0',
    ]),
    fixed: only({ keyed: 3, kill: 60, checkpointKb: 4, logCacheKb: 1, seconds: 10 }),
    seeds: 3,
  },
  {
    ...bug('expired timed idempotency keys are not refused', [
      'storage/src/format/timed-keys.ts',
      'if (age > live.before)',
      'if (age === Infinity)',
    ]),
    fixed: only({ keyed: 3, clockLeap: 60, checkpointKb: 4, seconds: 15 }),
    seeds: 1,
  },
  bug('the log is cut before the engine has flushed', [
    'storage/src/log/checkpoint.ts',
    'await sharedFlush(engine);',
    '',
  ]),
  {
    ...bug(
      'a snapshot is restored over a newer state',
      ['raft/src/membership.ts', 'if (index <= raft.log.committed) return false;', ''],
      [
        'raft/src/membership.ts',
        'if (raft.log.matches({ index, term })) {',
        'if (raft.log.matches({ index, term }) && index < 0) {',
      ],
    ),
    fixed: lateMessages,
    test: 'raft/src/snapshots.test.ts',
  },
  {
    ...bug('a snapshot installation is not recorded in the WAL', [
      'replication/src/log/state-record.ts',
      'peers, installing } = state;',
      'peers, installing } = { ...state, installing: undefined };',
    ]),
    fixed: crashedInstalls,
    test: 'replication/src/snapshots/snapshots.test.ts',
  },
  {
    ...bug('a snapshot download resumes after a failed write', [
      incoming,
      "if (hasCode(error, 'DISK_FULL', 'DISK_IO')) await this.#forget();",
      '',
    ]),
    fixed: only({
      registers: 1,
      fullFetchPercent: 40,
      logCacheKb: 1,
      checkpointKb: 4,
      cutNode: 40,
    }),
    test: 'replication/src/snapshots/incoming-snapshot.test.ts',
  },
  {
    ...bug(
      'the snapshot folder is not synced, and a lost snapshot file goes unnoticed',
      [incoming, "await this.#disk.syncDirectory('');", ''],
      [
        'replication/src/open.ts',
        'const isLost = installing !== undefined &&',
        'const isLost = installing !== undefined && installing.index < 0 &&',
      ],
    ),
    fixed: crashedInstalls,
    test: 'replication/src/snapshots/snapshots.test.ts',
  },
  bug(
    'the last entries are applied again after a restart',
    [
      replica,
      'applied: machine.applied.index }',
      'applied: Math.max(machine.applied.index - 2, log.firstIndex() - 1) }',
    ],
    [
      applier,
      'entries.filter(({ index }) => index > from)',
      'entries.filter(({ index }) => index > from - 2)',
    ],
  ),
  {
    ...bug('members do not greet each other', [
      replica,
      'this.#loop.greet(this.#peers.toGreet());',
      '',
    ]),
    fixed: only({ registers: 1, wipeHolder: 60 }),
    seeds: 8,
  },
  {
    ...bug(
      'a replica that lost its disk is trusted',
      [
        'replication/src/replica/peers.ts',
        'if (known?.incarnation === incarnation) return !this.#learning.has(from);',
        'if (known !== undefined) return true;',
      ],
      [
        inbox,
        'if (toIncarnation === 0 || toIncarnation === log.state.incarnation) return true;',
        'if (toIncarnation >= 0) return true;',
      ],
    ),
    fixed: only({ registers: 1, wipeHolder: 60 }),
  },
  bug('pages outlive commands of other leaders', [
    replicated,
    'columns.invalidate(ownerOf(key), key);',
    '',
  ]),
  bug('counts ignore commands of other leaders', [replicated, 'counters.set(id, count);', '']),
  bug('the catalog ignores commands of other leaders', [
    replicated,
    'this.#definitions.push(decodeEntry(id, value));',
    '',
  ]),
  {
    ...bug('validation ignores commands of other leaders', [
      replicated,
      'this.#context.recent.record(index, written, ranges);',
      '',
    ]),
    test: 'storage/src/log/parts.test.ts',
  },
  {
    ...bug('the clock ignores commands of other leaders', [
      applyStep,
      'clock.observe(timestamp);',
      '',
    ]),
    fixed: only({ registers: 1, clockJump: 60, transfer: 60 }),
    seeds: 1,
  },
  bug('idempotency records of other leaders are dropped', [
    applyStep,
    'for (let i = 0; i < operations.length; i++) this.operations.push(operations[i]!);\n    const { index } = entry;',
    'for (const operation of operations)\n      if (operation.type !== "put" || operation.key[4] !== 10) this.operations.push(operation);\n    const { index } = entry;',
  ]),
  {
    ...bug('a deposed leader keeps what its lost proposals changed', [
      pipeline,
      'this.#undo(lost);',
      '',
    ]),
    // This bug needs inserts and deletes to produce a wrong count, and only the bank workload has both.
    fixed: { depose: 15, bank: 3 },
  },
  {
    ...bug('a leader accepts commits before applying earlier terms', [
      'replication/src/replica/roles.ts',
      'leading.isReady || machine.applied.index < leading.index)',
      'leading.isReady)',
    ]),
    test: 'replication/src/replica/reads.test.ts',
  },
  {
    ...bug('an unknown outcome is reported as a failure', [
      pipeline,
      'each.reject(unknownOutcome())',
      'each.reject(notLeading(leader))',
    ]),
    test: 'storage/src/log/parts.test.ts',
  },
  {
    ...bug('membership changes older than a snapshot are applied on top of it', [
      applier,
      'Math.max(machine.applied.index, state.restoredTo)',
      'machine.applied.index',
    ]),
    test: 'replication/src/replica/applier.test.ts',
  },
  bug('the membership is not stored', [
    applyStep,
    'if (this.membership !== undefined)\n      this.operations.push',
    'if (this.membership !== undefined && this.membership.length === 0)\n      this.operations.push',
  ]),
  {
    ...bug(
      'a new member gets the log from index 1 instead of a snapshot',
      [applier, 'this.compactInitialEntries();\n    const membership', 'const membership'],
      [
        applier,
        'if (fresh.some(({ membership }) => membership !== undefined)) this.compactInitialEntries();',
        '',
      ],
    ),
    fixed: { churn: 12, cutNode: 12, checkpointKb: 200, logCacheKb: 200 },
    test: 'replication/src/replica/members.test.ts',
  },
  {
    ...bug(
      'installing a snapshot deletes the file of the next one',
      [fetching, 'if (this.#isInstalling) return;', ''],
      [fetching, 'await run(next?.snapshot.file,', 'await run(undefined,'],
      [
        'replication/src/open.ts',
        'const isLost = installing !== undefined &&',
        'const isLost = installing !== undefined && installing.index < 0 &&',
      ],
    ),
    fixed: {
      ...installs,
      crashInstallPercent: 5,
      engineMs: 300,
      flood: 1.5,
      streamBreakPercent: 0,
    },
    test: 'replication/src/snapshots/snapshots.test.ts',
  },
  {
    ...bug('a replica votes after its log was deleted', [
      inbox,
      'if (log.state.isDiscarded) return;',
      '',
    ]),
    test: 'replication/src/replica/members.test.ts',
  },
  {
    ...bug('the entries that follow a snapshot in transit are evicted', [
      'replication/src/replica/retained-entries.ts',
      'const joiner = this.#joiners.get(id);',
      'const joiner = this.#joiners.get(-id);',
    ]),
    fixed: only({
      registers: 1,
      flood: 1.5,
      snapshotKbPerSecond: 50,
      logCacheKb: 4,
      checkpointKb: 4,
      churn: 20,
    }),
    seeds: 3,
  },
  {
    ...bug('a state record that waits for disk space is written after newer ones', [
      replicaLog,
      'if (this.#writes.push(write) === 1) this.#writePortion(write);',
      'this.#writePortion(write);',
    ]),
    fixed: { fullStatePercent: 30 },
  },
  {
    ...bug(
      'state records are trimmed before the newest is durable',
      [
        replicaLog,
        'if (this.#stateRecords < stateRecordsMax) done();',
        'if (this.#stateRecords < 1) done();',
      ],
      [
        replicaLog,
        'truncateBefore(stateGroupOf(this.#options.shard), this.#writtenState)',
        'truncateBefore(stateGroupOf(this.#options.shard), this.#stateIndex)',
      ],
    ),
    fixed: only({ registers: 1, fullStatePercent: 40, crash: 30, transfer: 60, churn: 12 }),
    test: 'replication/src/log/replica-log.test.ts',
  },
  {
    ...bug(
      'abandoned strong reads keep retrying',
      [
        reads,
        'if (this.#isClosed || this.#rounds.size >= roundsMax) return;',
        'if (this.#isClosed) return;',
      ],
      [reads, 'this.#queued.filter(({ isAbandoned }) => !isAbandoned)', 'this.#queued'],
    ),
    fixed: { abandoned: 15, cutNode: 15 },
  },
  {
    ...bug('a deposed leader forgets the received parts of a split command', [
      pipeline,
      'this.#undo(lost);',
      'if (lost.length > 0) this.#parts.clear();\n    this.#undo(lost);',
    ]),
    fixed: { partBytes: 300, packs: 2, cutNode: 15 },
    test: 'storage/src/log/parts.test.ts',
  },
  {
    ...bug('commits that a snapshot overtakes never end', [
      pipeline,
      'for (const { index, timestamp, resolve } of this.#proposals.cutUpTo(applied.index))\n      resolve({ index, timestamp });',
      '',
    ]),
    fixed: {
      stall: 15,
      partBytes: 300,
      packs: 2,
      logCacheKb: 1,
      checkpointKb: 4,
    },
    test: 'storage/src/log/overtaken.test.ts',
  },
  bug('node heartbeats carry no hash of the quiesced groups', [
    'replication/src/transport/node-heartbeats.ts',
    'if (hash === peer.followed.hash) {',
    'if (hash >= 0) {',
  ]),
  {
    ...bug('node heartbeats are sent despite a stalled log', [
      'replication/src/node-replicas.ts',
      'if (!this.#logStall.isStalled) heartbeats.sendWhenDue();',
      'heartbeats.sendWhenDue();',
    ]),
    fixed: only({ registers: 1, shards: 4, seconds: 1 }),
    seeds: 12,
  },
];

/** The simulator, or the test that a bug names, must detect every one of these bugs. */
export const plantedBugs: readonly PlantedBug[] = [
  ...groupBugs,
  ...shardBugs,
  ...replicaBugs,
  ...wholeTableBugs,
  ...rewriteBugs,
  ...sqlBugs,
  ...sessionBugs,
  ...copyBugs,
  ...mirrorBugs,
];
