import { appended, hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  EntryType,
  type Compacted,
  type ConfState,
  type Entry,
  type HardState,
  type Snapshot,
  type Storage,
  type Unavailable,
} from '@themisdb/raft';
import { entryDataOf, entryRecordKind, type AppliedPosition } from '@themisdb/storage';
import type { Wal, WalRecord } from '@themisdb/wal';
import { Backlog } from './backlog.ts';
import { EntryCache } from './entry-cache.ts';
import type { LoggedGroups } from './log-reader.ts';
import { isSideloadable, sideloadedKind, type SideloadedRuns } from './sideloaded-runs.ts';
import { decodeState, encodeState, type KnownPeer, type ReplicaState } from './state-record.ts';

/** WAL record kinds in addition to those of the store, and to `sideloadedKind`. */
const kind = { confChange: 16, confChangeV2: 17, state: 18 } as const;
/**
 * Returns the WAL group for a replica's state records (term, vote and peers). They are kept apart from the
 * log entries, so that the WAL index of each entry equals its Raft index.
 */
const stateGroupOf = (shard: number): number => (shard | 0x8000_0000) >>> 0;
/** Returns the WAL groups that hold the records of a shard's replica. */
export const logGroupsOf = (shard: number): readonly number[] => [shard, stateGroupOf(shard)];
const stateRecordsMax = 64;
const retryMs = 200;
/** The maximum payload of one WAL append. Larger writes are split. */
const appendBytesMax: number = 128 * 1024 * 1024;

/** Called once, with the error if the operation has failed. */
export type Completion = (error?: unknown) => void;

interface Write {
  /** The records that are not durable yet. */
  readonly records: WalRecord[];
  readonly done: Completion;
}

export interface ReplicaLogOptions {
  readonly env: Env;
  readonly wal: Wal;
  /** Without it, run files are stored in the WAL. */
  readonly sideloaded?: SideloadedRuns | undefined;
  /** The WAL's records for `logGroupsOf(shard)`. */
  readonly logged: LoggedGroups;
  readonly shard: number;
  readonly nodeId: number;
  /** The replica id to use if the log is new: the node id for an initial voter, otherwise 0. */
  readonly firstReplicaId: number;
  /** Returns the engine's current applied position. */
  readonly applied: () => AppliedPosition;
  /** Returns the membership as of the applied position. */
  readonly confState: () => ConfState;
  /** Whether the engine is empty and its state will be fetched from a peer. */
  readonly isRebuilding: boolean;
  /** Returns the snapshot to send to a peer, or undefined while it is being prepared. */
  readonly snapshot: () => Snapshot | undefined;
}

/**
 * The Raft log of one replica. The core reads it from memory (`Storage`), and it is persisted in the WAL
 * that all replicas of the node share.
 */
export class ReplicaLog implements Storage {
  readonly #options: ReplicaLogOptions;
  readonly cache: EntryCache;
  /** The entries that precede the cache. */
  readonly backlog: Backlog;
  #state: ReplicaState;
  #stateIndex: number;
  /** The index of the newest durable state record. */
  #writtenState = 0;
  #stateRecords = 0;
  /** The first one is in flight. */
  readonly #writes: Write[] = [];
  #isGivenUp = false;

  private constructor(
    options: ReplicaLogOptions,
    deps: { cache: EntryCache; state: ReplicaState; stateIndex: number },
  ) {
    this.#options = options;
    this.cache = deps.cache;
    const { wal, env, shard } = options;
    this.backlog = new Backlog({
      wal,
      log: env.log,
      shard,
      entryOf: (record) => this.#entryForPeer(record),
    });
    this.#state = deps.state;
    this.#stateIndex = deps.stateIndex;
  }

  /**
   * @throws LOG_CORRUPT if the log does not match the engine, CONFIG_INVALID if it belongs to another
   * node.
   */
  static async open(options: ReplicaLogOptions): Promise<ReplicaLog> {
    const { logged, shard, env, nodeId } = options;
    const applied = options.applied();
    const found = stateIn(logged.get(stateGroupOf(shard)) ?? []);
    const entries = await entriesIn(logged.get(shard) ?? [], applied, options.sideloaded);
    if (found !== undefined && found.state.nodeId !== nodeId)
      throw themisError('CONFIG_INVALID', {
        message: `the data belongs to node ${found.state.nodeId}; configured is node ${nodeId}`,
      });
    const isWithoutState = options.isRebuilding || found?.state.installing !== undefined;
    const committed = found?.state.changedAt ?? 0;
    if (!isWithoutState && entries.length === 0 && applied.index < committed)
      throw themisError('LOG_CORRUPT', {
        message: `the engine has applied the log up to index ${applied.index}, but the log was truncated up to ${committed}: they do not belong together`,
      });
    const cache = isWithoutState ? uncheckedCache(entries) : cacheOf(entries, applied);
    const state = found?.state ?? {
      nodeId,
      replicaId: options.firstReplicaId,
      incarnation: env.random.u32() * 0x1_0000 + (env.random.u32() & 0xffff),
      // A log written before replication existed has no state record, and all its entries have term 1.
      term: entries.at(-1)?.term ?? applied.term,
      vote: 0,
      isDiscarded: false,
      installing: undefined,
      changedAt: 0,
      peers: new Map<number, KnownPeer>(),
    };
    const log = new ReplicaLog(options, { cache, state, stateIndex: found?.index ?? 0 });
    const { first = Infinity, last = 0 } = options.wal.bounds(shard) ?? {};
    await options.sideloaded?.remove((index) => index < first || index > last);
    if (found === undefined) await log.saveState({});
    return log;
  }

  get state(): ReplicaState {
    return this.#state;
  }

  /** The size of the run files that are stored beside the WAL. */
  get sideloadedBytes(): number {
    return this.#options.sideloaded?.bytes ?? 0;
  }

  // Called by the core.

  initialState(): { hardState: HardState; confState: ConfState } {
    const { term, vote } = this.#state;
    // The commit index is not persisted. Applied entries are known to be committed.
    const known = Math.max(this.#options.applied().index, this.cache.before.index);
    // The entries up to `changedAt` are also known to be committed, because they were applied before
    // the restart.
    const commit = Math.max(known, Math.min(this.#state.changedAt, this.cache.lastIndex));
    return { hardState: { term, vote, commit }, confState: this.#options.confState() };
  }

  firstIndex(): number {
    return (this.backlog.before ?? this.cache.before).index + 1;
  }

  lastIndex(): number {
    return this.cache.lastIndex;
  }

  term(index: number): number | Compacted | Unavailable {
    if (index >= this.cache.before.index) return this.cache.term(index);
    return this.backlog.term(index) ?? 'compacted';
  }

  entries(lo: number, hi: number, bytesMax: number): readonly Entry[] | Compacted | Unavailable {
    const isOnDisk = lo < this.cache.firstIndex && lo >= this.firstIndex();
    return (isOnDisk ? this.backlog : this.cache).slice(lo, hi, bytesMax);
  }

  snapshot(): Snapshot | undefined {
    return this.#options.snapshot();
  }

  // Called by the replica.

  /**
   * Persists the hard state and several sequences of consecutive entries, waiting if the disk is full. A
   * later sequence may overwrite the end of an earlier one.
   */
  append(
    runs: readonly (readonly Entry[])[],
    hardState: { readonly term: number; readonly vote: number } | undefined,
    done: Completion,
  ): void {
    let records: WalRecord[] = [];
    // Write the hard state first, so that after a crash no entry has a term newer than the stored term.
    if (hardState !== undefined && this.#isNew(hardState))
      records.push(this.#stateRecord({ ...this.#state, ...hardState }));
    for (const run of runs)
      for (const entry of run) records = appended(records, this.#entryRecord(entry));
    if (records.length === 0) return done();
    this.#write(records, (error) => {
      if (error !== undefined) return done(error);
      for (const run of runs) this.cache.append(run);
      if (this.#stateRecords < stateRecordsMax) done();
      else this.#trimState().then(() => done(), done);
    });
  }

  /** See `LogEntry.path`. */
  runFileOf(entry: Entry): string | undefined {
    return entry.data && isSideloadable(entry.data)
      ? this.#options.sideloaded?.pathOf(entry)
      : undefined;
  }

  saveState(change: Partial<ReplicaState>): Promise<void> {
    return new Promise((resolve, reject) => {
      const record = this.#stateRecord({ ...this.#state, ...change });
      this.#write([record], (error) => (error === undefined ? resolve() : reject(error as Error)));
    });
  }

  /** Raises `changedAt` to an index that is known to be committed. */
  saveCommitted(index: number, change?: Partial<ReplicaState>): Promise<void> {
    return this.saveState({ ...change, changedAt: Math.max(this.#state.changedAt, index) });
  }

  /** The lowest index of a snapshot that, together with the log, holds all entries that this replica has acknowledged. */
  get snapshotIndexMin(): number {
    const { changedAt, installing } = this.#state;
    return this.cache.lastIndex > 0
      ? this.cache.before.index
      : Math.max(changedAt, installing?.index ?? 0);
  }

  /**
   * Drops the entries covered by a snapshot at `before`. Later entries are kept if the log matches the
   * snapshot, because they may have been acknowledged. An empty snapshot (index 0) drops all entries.
   */
  async startFrom(before: { readonly index: number; readonly term: number }): Promise<void> {
    const { wal, shard } = this.#options;
    this.backlog.clear();
    if (before.index > 0 && this.cache.term(before.index) === before.term) {
      this.cache.compact(before.index);
      await this.truncateBefore(before.index);
      return;
    }
    const last = wal.bounds(shard)?.last;
    if (last !== undefined) await wal.truncateBefore(shard, last + 1);
    this.cache.restart(before);
    await this.#options.sideloaded?.remove(() => true);
  }

  /** Truncates the entries below `index`, which neither the engine nor a peer may still need. */
  async truncateBefore(index: number): Promise<void> {
    const { wal, shard } = this.#options;
    const bounds = wal.bounds(shard);
    if (bounds !== undefined && index > bounds.first) await wal.truncateBefore(shard, index);
    await this.#options.sideloaded?.remove((each) => each < index);
  }

  get isGivenUp(): boolean {
    return this.#isGivenUp;
  }

  /** Stops waiting for disk space, because the replica is closing. */
  giveUp(): void {
    this.#isGivenUp = true;
  }

  #isNew({ term, vote }: { readonly term: number; readonly vote: number }): boolean {
    return term !== this.#state.term || vote !== this.#state.vote;
  }

  #stateRecord(state: ReplicaState): WalRecord {
    this.#state = state;
    this.#stateRecords++;
    return {
      group: stateGroupOf(this.#options.shard),
      index: ++this.#stateIndex,
      term: state.term,
      kind: kind.state,
      payload: encodeState(state),
    };
  }

  #entryRecord({ index, term, type, data }: Entry): WalRecord {
    const payload = data ?? new Uint8Array(0);
    const group = this.#options.shard;
    if (type === EntryType.ConfChange)
      return { group, index, term, kind: kind.confChange, payload };
    if (type === EntryType.ConfChangeV2)
      return { group, index, term, kind: kind.confChangeV2, payload };
    const isSideloaded = this.#options.sideloaded !== undefined && isSideloadable(payload);
    return { group, index, term, kind: isSideloaded ? sideloadedKind : entryRecordKind, payload };
  }

  /** Returns undefined if the entry's run file is damaged. */
  async #entryForPeer(record: WalRecord): Promise<Entry | undefined> {
    const entry = await wholeEntryOf(record, this.#options.sideloaded);
    return hasFile(record) && this.runFileOf(entry) === undefined ? undefined : entry;
  }

  async #trimState(): Promise<void> {
    this.#stateRecords = 0;
    // Newer records may be in flight and could fail, so truncate only up to the newest durable one.
    await this.#options.wal.truncateBefore(stateGroupOf(this.#options.shard), this.#writtenState);
  }

  /**
   * Serializes writes, so that a state record waiting for disk space cannot be written after a newer
   * one.
   */
  #write(records: WalRecord[], done: Completion): void {
    const write = { records, done };
    if (this.#writes.push(write) === 1) this.#writePortion(write);
  }

  /**
   * Retries while the disk is full, because entries that a leader has accepted can no longer be
   * rejected.
   */
  #writePortion(write: Write, isRetry = false): void {
    const { env, wal, shard, sideloaded } = this.#options;
    const portion = firstPortion(write.records);
    const appending = portion.some(hasFile)
      ? sideloaded!.store(portion).then((stored) => wal.append(stored))
      : wal.append(portion);
    appending.then(
      () => {
        if (portion[0]!.group === stateGroupOf(shard)) this.#writtenState = portion[0]!.index;
        if (portion === write.records) return this.#endWrite(write, undefined);
        write.records.splice(0, portion.length);
        this.#writePortion(write);
      },
      (error: unknown) => {
        if (!hasCode(error, 'DISK_FULL') || this.#isGivenUp) return this.#endWrite(write, error);
        if (!isRetry) env.log.write('warn', 'the log has no space left; trying again', {});
        env.timers.after(retryMs, () => this.#writePortion(write, true));
      },
    );
  }

  #endWrite({ done }: Write, error: unknown): void {
    this.#writes.shift();
    if (this.#writes.length > 0) this.#writePortion(this.#writes[0]!);
    done(error);
  }
}

function stateIn(
  records: readonly WalRecord[],
): { readonly state: ReplicaState; readonly index: number } | undefined {
  const last = records.at(-1);
  if (last === undefined) return undefined;
  const { kind: found, index, payload } = last;
  if (found !== kind.state)
    throw themisError('FORMAT_UNKNOWN', {
      message: `record ${index} of the replica's state is of kind ${found}; ${kind.state} is known`,
    });
  return { state: decodeState(payload), index };
}

function hasFile(record: WalRecord): boolean {
  return record.kind === sideloadedKind;
}

/** Begins at the last applied entry with a run file, of which the cache keeps only the term. */
async function entriesIn(
  records: readonly WalRecord[],
  applied: AppliedPosition,
  sideloaded: SideloadedRuns | undefined,
): Promise<Entry[]> {
  let entries: Entry[] = [];
  for (const record of records) {
    const { index, term } = record;
    if (!hasFile(record)) entries.push(entryOf(record));
    else if (index > applied.index) entries.push(await wholeEntryOf(record, sideloaded));
    else entries = [{ index, term, type: undefined, data: undefined }];
  }
  return entries;
}

async function wholeEntryOf(
  record: WalRecord,
  sideloaded: SideloadedRuns | undefined,
): Promise<Entry> {
  if (!hasFile(record)) return entryOf(record);
  return entryOf({ ...record, kind: entryRecordKind, payload: await sideloaded!.load(record) });
}

function entryOf(record: WalRecord): Entry {
  const { index, term, payload } = record;
  if (record.kind === kind.confChange)
    return { index, term, type: EntryType.ConfChange, data: payload };
  if (record.kind === kind.confChangeV2) {
    const data = payload.length === 0 ? undefined : payload;
    return { index, term, type: EntryType.ConfChangeV2, data };
  }
  return { index, term, type: undefined, data: entryDataOf(record) };
}

/**
 * Builds the entry cache from the WAL. If the first retained entry is already applied, only its term is
 * kept, for matching the entry that follows.
 */
function cacheOf(entries: readonly Entry[], applied: AppliedPosition): EntryCache {
  const first = entries[0];
  const last = entries.at(-1);
  if (first === undefined || last === undefined)
    return new EntryCache({ index: applied.index, term: applied.term });
  if (first.index > applied.index + 1 || last.index < applied.index)
    throw themisError('LOG_CORRUPT', {
      message: `the engine has applied the log up to index ${applied.index}, but the log holds ${first.index} to ${last.index}: they do not belong together`,
      details: { applied: applied.index, first: first.index, last: last.index },
    });
  const startsAfterApplied = first.index === applied.index + 1;
  const cache = new EntryCache(startsAfterApplied ? applied : first);
  cache.append(startsAfterApplied ? entries : entries.slice(1));
  return cache;
}

/** Builds a cache without checking it against the engine, whose state has yet to be fetched. */
function uncheckedCache(entries: readonly Entry[]): EntryCache {
  const [first, ...rest] = entries;
  const cache = new EntryCache(first ?? { index: 0, term: 0 });
  cache.append(rest);
  return cache;
}

/** Returns as many of the records as fit into one WAL append. */
function firstPortion(records: readonly WalRecord[]): readonly WalRecord[] {
  let bytes = 0;
  const end = records.findIndex(
    ({ payload }, i) => (bytes += payload.length) > appendBytesMax && i > 0,
  );
  return end === -1 ? records : records.slice(0, end);
}
