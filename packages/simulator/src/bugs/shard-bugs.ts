import { canBeOff, type SettingName } from '../config/settings.ts';
import { bug, only, type PlantedBug } from './planted-bug.ts';

const participant = 'storage/src/participant/participant.ts';
const proposals = 'storage/src/participant/proposals.ts';
const prepared = 'storage/src/participant/prepared-transactions.ts';
const rules = 'storage/src/participant/rules.ts';
const leaderShard = 'cluster/src/shards/leader-shard.ts';
const inDoubt = 'storage/src/participant/in-doubt.ts';
const twoPhaseCommit = 'coordinator/src/commit/two-phase-commit.ts';
const view = 'coordinator/src/read/distributed-view.ts';
const lockTable = 'storage/src/participant/lock-table.ts';
const acquireLocks = 'storage/src/participant/acquire-locks.ts';
const transfer = 'storage/src/participant/transfer.ts';

/**
 * Settings under which most transactions span several shards. Other faults are disabled, because few
 * transactions would commit with them.
 */
const distributed: Partial<Record<SettingName, number>> = {
  ...Object.fromEntries(canBeOff.map((name) => [name, 0])),
  commitFaultPercent: 10,
  delayMs: 2,
  engineMs: 2,
  seconds: 10,
  shards: 3,
  nodes: 3,
  clients: 8,
  thinkMs: 20,
  lists: 3,
  bank: 1,
};
const oldLeaders = { ...distributed, pause: 60, seconds: 20 };
const newLeaders = { ...distributed, transfer: 40, kill: 10 };
const skews = { ...distributed, bank: 0, clients: 12 };
const moves = { ...distributed, moveRange: 60 };
const keyedMoves = only({ keyed: 3, shards: 2, moveRange: 120, seconds: 8 });
const locks = { ...distributed, bank: 0, lockingPercent: 60 };

const shardBug = (
  fixed: Partial<Record<SettingName, number>>,
  name: string,
  ...edits: Parameters<typeof bug>[1][]
): PlantedBug => ({ ...bug(`shards: ${name}`, ...edits), fixed });

/** Bugs in distributed transactions, one for each rule of the protocol. */
export const shardBugs: readonly PlantedBug[] = [
  shardBug(locks, 'a new lock does not report a change', [
    acquireLocks,
    'const isChanged = this.#isChangedSince(since);',
    'const isChanged = false;',
  ]),
  {
    ...shardBug(locks, 'a new lock does not wait for prepared transactions', [
      acquireLocks,
      'if (locks.length + ranges.length === 0 && read === undefined) return [];',
      'if (locks.length >= 0) return [];',
    ]),
    seeds: 4,
  },
  shardBug(locks, 'optimistic writes ignore locks', [
    lockTable,
    '    if (this.isEmpty || (own !== undefined && this.#holders.size === 1)) return;',
    '    if (own === undefined) return;',
  ]),
  {
    ...shardBug({ ...locks, transfer: 40 }, 'a commit does not present its grant', [
      lockTable,
      'this.mustHold(locking.grant);',
      'this.#grants.get(locking.grant);',
    ]),
    test: 'simulator/src/write-faults.search.test.ts',
  },
  shardBug(oldLeaders, 'a deposed leader reports its stale state as the latest', [
    leaderShard,
    'return this.#confirmed(() => this.#participant.latest(), proof);',
    'return this.#participant.latest();',
  ]),
  {
    ...shardBug(
      { ...distributed, shards: 1, registers: 3, lists: 0, bank: 0, cutNode: 30, seconds: 20 },
      'the reads of one shard need no leadership check',
      [view, 'if (!joined.isConfirmed) await joined.state!.confirm();', ''],
    ),
    test: 'coordinator/src/read/outage.test.ts',
  },
  shardBug(distributed, 'the reads of several shards are not validated', [
    view,
    'await allOrFirstError(validations);',
    'await Promise.allSettled(validations);',
  ]),
  shardBug(skews, 'read-only participants are not validated', [
    twoPhaseCommit,
    'readers.map(async ([shard, reads]) => this.#shard(shard).validate({ ...reads, after })),',
    '[],',
  ]),
  {
    ...shardBug(skews, 'read-only participants are validated below the version', [
      twoPhaseCommit,
      'validate({ ...reads, after })',
      'validate(reads)',
    ]),
    seeds: 3,
  },
  shardBug(skews, 'a validation does not move the clock', [
    participant,
    'this.#context.clock.observe(reads.after);',
    '',
  ]),
  {
    ...shardBug(
      { ...distributed, registers: 3 },
      'a point read does not wait for a prepared write',
      [participant, 'const atArrival = context.prepared.all;', 'const atArrival = [];'],
    ),
    test: 'coordinator/src/read/global-index.prop.test.ts',
  },
  shardBug(distributed, 'a snapshot lacks the transactions that were in doubt', [
    inDoubt,
    'if (isVisible) addToState(this.state, result);',
    '',
  ]),
  {
    ...shardBug(
      {
        ...distributed,
        clockJump: 60,
        commitFaultPercent: 60,
        lists: 0,
        clients: 2,
        thinkMs: 100,
        seconds: 30,
      },
      'reads exceed the read timestamp limit',
      [participant, 'await this.#readLimit.reach(readTimestamp);', ''],
    ),
    test: 'storage/src/participant/participant.test.ts',
  },
  shardBug(distributed, 'the clock ignores read timestamps', [
    participant,
    'clock.observe(readTimestamp);',
    '',
  ]),
  {
    ...shardBug(
      { ...distributed, engineMs: 40, commitFaultPercent: 0, clients: 16 },
      'a read does not wait for commits below its read timestamp',
      [participant, 'await pipeline.visibleUpTo(readTimestamp);', ''],
    ),
    test: 'storage/src/participant/open-snapshot.test.ts',
  },
  shardBug(distributed, 'a read does not wait for transactions prepared below its read timestamp', [
    inDoubt,
    'this.#inDoubt = context.prepared.upTo(readTimestamp);',
    'this.#inDoubt = [];',
  ]),
  shardBug(distributed, 'readers are woken before a finished transaction is visible', [
    proposals,
    'entry.isLocking = false;\n    return {',
    'entry.isLocking = false;\n    entry.settle();\n    return {',
  ]),
  shardBug(skews, 'the read set of a prepared transaction is not locked', [
    prepared,
    'new Set<KeyText>([...writeSet.guards, ...(writeSet.reads?.keys ?? [])])',
    'new Set<KeyText>(writeSet.guards)',
  ]),
  shardBug(skews, 'a transaction that read a key with a prepared write may commit', [
    rules,
    ' || wanted.touches(held.written)',
    '',
  ]),
  shardBug(newLeaders, 'a new leader does not know the prepared transactions', [
    'storage/src/log/replicated-effects.ts',
    "else if (kind === 'prepared') prepared.add(decodePrepared(id, operation.value));",
    "else if (kind === 'prepared') return;",
  ]),
  shardBug(distributed, 'a commit timestamp may be below the prepare timestamps', [
    twoPhaseCommit,
    'highest([own.after, ...prepared])',
    'own.after',
  ]),
  shardBug(distributed, 'the primary shard does not validate its own write set', [
    proposals,
    'const validated = validateWriteSet(context, writeSet);',
    'const validated = deciding === undefined ? validateWriteSet(context, writeSet) : { effects: effectsOf(context.pipeline.catalog, writeSet), missing: [] };',
  ]),
  shardBug(distributed, 'each shard commits at a different version', [
    proposals,
    'validated, {\n      timestamp,\n      version,',
    'validated, {\n      timestamp,\n      version: timestamp,',
  ]),
  {
    ...shardBug(distributed, 'the clock ignores the versions of decisions', [
      participant,
      'if (version !== undefined) context.clock.observe(version);',
      '',
    ]),
    seeds: 4,
  },
  {
    ...shardBug(oldLeaders, 'a deposed leader confirms that a prepared transaction has finished', [
      leaderShard,
      'if (!wasPrepared) await this.#confirm(term);',
      '',
    ]),
    seeds: 3,
  },
  shardBug(oldLeaders, 'a deposed leader reports the outcome of a transaction', [
    leaderShard,
    'return this.#confirmed(() => this.#participant.outcome(id));',
    'return this.#participant.outcome(id);',
  ]),
  shardBug(distributed, 'an in-flight decision counts as an abort', [
    rules,
    "{ type: isPending ? 'open' : 'aborted' }",
    "{ type: 'aborted' }",
  ]),
  shardBug(distributed, 'a leader decides a transaction from one of its earlier terms', [
    participant,
    'this.#pending.clear();',
    '',
  ]),
  shardBug(newLeaders, 'a decision of unknown outcome counts as refused', [
    rules,
    "return hasCode(error, 'WRITE_CONFLICT',",
    "return hasCode(error, 'UNKNOWN_OUTCOME', 'WRITE_CONFLICT',",
  ]),
  {
    ...shardBug(moves, 'a shard transfers a range that it no longer owns', [
      proposals,
      'mustOwnStill(transfer, owned);',
      ';',
    ]),
    test: 'coordinator/src/races.test.ts',
  },
  // Two checks are removed, because either one alone prevents the bug unless the range moves away and back.
  {
    ...shardBug(
      moves,
      'a transaction that used a range before it moved may still commit',
      [transfer, 'ranges: writtenBy(keys, catalog, transfer),', 'ranges: [],'],
      [
        'storage/src/participant/preconditions.ts',
        'if (isWholeRing(owned) || writeSet.transfer !== undefined) return;',
        'return;',
      ],
    ),
    test: 'coordinator/src/moves/returned-range.test.ts',
  },
  shardBug(keyedMoves, 'idempotency records stay behind when their range moves', [
    transfer,
    '[idempotencyTag.record, ...slotTags].map',
    '([] as number[]).map',
  ]),
  shardBug(
    keyedMoves,
    'the filter of timed idempotency keys is trusted after a move',
    [transfer, 'keyFilters.add(key);', 'if (spaceOf(key) !== space.dedup) keyFilters.add(key);'],
    ['storage/src/log/pipeline.ts', 'this.#context.keyFilters.restartPeriods(timestamp);', ';'],
  ),
];
