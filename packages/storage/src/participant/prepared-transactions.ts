import type { Timers } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import { idempotencySuffix } from '../changes/idempotency-records.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { keyText, ownerOf, type KeySpace, type KeyText, type TextRange } from '../format/keys.ts';
import { PendingPoints } from '../series/pending-points.ts';
import { Footprint, footprintOf, writesInto } from '../commit/footprint.ts';
import type { Effects, Locks } from '../commit/validation.ts';
import type { AppliedCommand } from './recent-states.ts';
import { isAwaited, isLockedOut } from './rules.ts';
import { decodeWriteSet, indexOfEntry, type ShardWriteSet } from './write-set.ts';
import type { Transfer } from './transfer.ts';

/** The writes of a prepared transaction that has committed. */
export type CommittedWrites = Omit<AppliedCommand, 'index' | 'timestamp'>;

/** A write set that is prepared on this shard. It holds its locks until it commits or aborts. */
export class Prepared {
  readonly id: string;
  readonly primaryShard: number;
  /** The version of the transaction will be at or above this timestamp. */
  readonly prepareTimestamp: Timestamp;
  readonly bytes: Uint8Array;
  /**
   * Whether the locks are still held. They are released once the commit or abort command is built, after
   * which later commits are validated against the writes as usual.
   */
  isLocking = true;
  /** For the source of a split: the entities that leave, by collection. They are counted once the range is locked. */
  leaving: Transfer['counts'] | undefined;
  /** The in-flight proposal that commits or aborts the transaction, if any. Concurrent callers share it. */
  ending: Promise<unknown> | undefined;
  /** Set when the transaction has ended. `unknown` means that this replica cannot tell what it has written. */
  result: CommittedWrites | 'aborted' | 'unknown' | undefined;
  /** Called when a request begins to wait for the transaction, whose commit may be held back. */
  onWait: (() => void) | undefined;
  #outage: Error | undefined;
  readonly #waiters = new Set<(error?: Error) => void>();
  /** The keys under which `PreparedTransactions` has indexed the transaction. */
  indexedKeys: readonly KeyText[] = [];
  #writeSet: ShardWriteSet | undefined;
  #locks: HeldLocks | undefined;

  constructor(
    given: Pick<Prepared, 'id' | 'primaryShard' | 'prepareTimestamp' | 'bytes'>,
    writeSet?: ShardWriteSet,
  ) {
    this.id = given.id;
    this.primaryShard = given.primaryShard;
    this.prepareTimestamp = given.prepareTimestamp;
    this.bytes = given.bytes;
    this.#writeSet = writeSet;
  }

  get writeSet(): ShardWriteSet {
    return (this.#writeSet ??= decodeWriteSet(this.bytes));
  }

  /** Whether the write set changes a definition, the layers of a table or the ownership of a ring range. */
  get changesMetadata(): boolean {
    const { schemaStep, transfer, staged } = this.writeSet;
    return (schemaStep ?? transfer ?? staged) !== undefined;
  }

  /** The locks are computed on first use, which followers rarely need. */
  locks(make: (writeSet: ShardWriteSet) => HeldLocks): HeldLocks {
    return (this.#locks ??= make(this.writeSet));
  }

  /**
   * Resolves when the transaction has ended on this replica.
   * @throws NO_LEADER after `timeoutMs`, or at once while the primary shard is known to be unavailable.
   */
  ended(timers: Timers, timeoutMs: number = inDoubtMsMax): Promise<void> {
    if (this.result !== undefined) return Promise.resolve();
    if (this.#outage !== undefined) return Promise.reject(this.#outage);
    return new Promise((resolve, reject) => {
      const wake = (error?: Error): void => {
        timer.cancel();
        this.#waiters.delete(wake);
        if (error === undefined) resolve();
        else reject(error);
      };
      const timer = timers.after(timeoutMs, () => wake(this.#inDoubtError()));
      this.#waiters.add(wake);
      if (this.#waiters.size === 1) this.onWait?.();
    });
  }

  get isAwaited(): boolean {
    return this.#waiters.size > 0;
  }

  /** Records whether the primary shard could be asked for the outcome. If not, all waits fail. */
  setPrimaryAvailable(isAvailable: boolean): void {
    this.#outage = isAvailable ? undefined : this.#inDoubtError();
    if (!isAvailable) for (const wake of this.#waiters) wake(this.#outage);
  }

  settle(result: NonNullable<Prepared['result']>): void {
    this.result = result;
    for (const wake of this.#waiters) wake();
  }

  #inDoubtError(): Error {
    const shard = this.primaryShard;
    return themisError('NO_LEADER', {
      message: `the data is locked by a transaction in doubt until shard ${shard} has a leader that reports its outcome; see themisdb topology`,
      details: { shard },
    });
  }
}

/**
 * The maximum wait for an in-doubt transaction. It is much longer than a large commit takes, even
 * including recovery from a coordinator crash.
 */
const inDoubtMsMax = 20_000;

export interface HeldLocks {
  readonly written: Footprint;
  /** The keys that are written or were read. */
  readonly touched: Footprint;
  /** The ranges to which points are added. Other transactions may add points too, but not read them. */
  readonly appended: Footprint;
  /** The ids of the collections whose data is written. */
  readonly collections: ReadonlySet<number>;
}

/** A commit decision of this shard, kept until all other participants have applied it. */
export interface Decision {
  readonly version: Timestamp;
  readonly others: readonly number[];
}

export interface PreparedTransactionsDeps {
  readonly keys: KeySpace;
  /** Returns the newest catalog. */
  catalog(): CatalogView;
  /** Returns the keys that a schema change or a range move locks. */
  metadataLocks(writeSet: ShardWriteSet): Locks | undefined;
}

/**
 * The write sets prepared on this shard, and its commit decisions. Both are stored in txn space, loaded
 * when the shard opens, and maintained by followers as they apply the log.
 */
export class PreparedTransactions {
  readonly decisions: Map<string, Decision> = new Map<string, Decision>();
  /** See `Prepared.onWait`. */
  onWait: () => void = () => {};
  readonly #entries = new Map<string, Prepared>();
  /** The result of `all`, until it changes. */
  #all: readonly Prepared[] | undefined;
  /** The transactions that lock only single keys, by each of those keys. Only a leader fills it. */
  readonly #byKey = new Map<KeyText, Prepared[]>();
  readonly #unindexed = new Set<Prepared>();
  readonly #deps: PreparedTransactionsDeps;

  constructor(deps: PreparedTransactionsDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  get all(): readonly Prepared[] {
    return this.isEmpty ? none : (this.#all ??= [...this.#entries.values()]);
  }

  get(id: string): Prepared | undefined {
    return this.#entries.get(id);
  }

  add(entry: Prepared): void {
    entry.onWait = () => this.onWait();
    this.#entries.set(entry.id, entry);
    this.#unindexed.add(entry);
    this.#all = undefined;
  }

  /** Call this when the end of the transaction is visible, or its prepare command was withdrawn. */
  remove(id: string, result: NonNullable<Prepared['result']> = 'unknown'): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    entry.settle(result);
    this.#entries.delete(id);
    this.#all = undefined;
    if (this.#unindexed.delete(entry)) return;
    for (const text of entry.indexedKeys) {
      const others = this.#byKey.get(text)?.filter((each) => each !== entry) ?? [];
      if (others.length === 0) this.#byKey.delete(text);
      else this.#byKey.set(text, others);
    }
  }

  clear(): void {
    for (const { id } of this.all) this.remove(id);
    this.decisions.clear();
  }

  /** Returns the prepared transactions that may commit with a version at or below `readTimestamp`. */
  upTo(readTimestamp: Timestamp): readonly Prepared[] {
    return this.isEmpty ? none : this.all.filter((entry) => isAwaited(entry, readTimestamp));
  }

  /** Returns the highest version, at most `applied`, below all that a prepared transaction can get. */
  closedVersion(applied: Timestamp): Timestamp {
    return this.all.reduce(
      (low, { prepareTimestamp }) => (prepareTimestamp <= low ? prepareTimestamp - 1n : low),
      applied,
    );
  }

  /** Returns a superset of the transactions that have read or written any of these records, entries or claims. */
  near(texts: readonly KeyText[]): readonly Prepared[] {
    for (const entry of this.#unindexed) this.#index(entry);
    const found = [...this.#unindexed];
    for (const text of texts)
      for (const entry of this.#byKey.get(text) ?? none)
        if (!found.includes(entry)) found.push(entry);
    return found;
  }

  #index(entry: Prepared): void {
    const { records, entries, guards, reads, points, idempotencyRecords } = entry.writeSet;
    if (entry.changesMetadata || points.length > 0 || (reads?.ranges.length ?? 0) > 0) return;
    const texts = [...guards, ...(reads?.keys ?? [])];
    for (const { key } of records) texts.push(keyText(key));
    for (const { key } of entries) texts.push(keyText(key));
    for (const [name] of idempotencyRecords) texts.push(this.#textOfRecord(name));
    for (const text of texts) this.#byKey.set(text, [...(this.#byKey.get(text) ?? none), entry]);
    entry.indexedKeys = texts;
    this.#unindexed.delete(entry);
  }

  /** Like `near`, for everything that a commit has read or writes. */
  #nearEffects({
    writeBuffer,
    reads,
    guards,
    idempotencyRecords,
    points,
    locks,
  }: Effects): readonly Prepared[] {
    if ((points ?? locks) !== undefined) return this.all;
    const texts = [...guards];
    let hasRanges = false;
    reads?.forEach(
      (text) => texts.push(text),
      () => (hasRanges = true),
    );
    if (hasRanges) return this.all;
    writeBuffer.records.forEach(({ text }) => texts.push(text));
    writeBuffer.entries.forEach(({ text }) => texts.push(text));
    for (const name of idempotencyRecords.keys()) texts.push(this.#textOfRecord(name));
    return this.near(texts);
  }

  #textOfRecord(idempotencyKey: string): KeyText {
    return keyText(this.#deps.keys.idempotencyRecord(idempotencySuffix(idempotencyKey)));
  }

  locksOf(entry: Prepared): HeldLocks {
    return entry.locks(this.#makeLocks);
  }

  /** Whether a commit writes a locked key, or has read a key that is being written. */
  locksOut(effects: Effects): boolean {
    const { keys } = this.#deps;
    let all: Footprint | undefined;
    const wanted = {
      writesInto: (locked: Footprint) => writesInto(effects, locked),
      touches: (locked: Footprint) => (all ??= withDefinitions(effects, keys)).overlaps(locked),
    };
    return this.#nearEffects(effects).some((entry) => {
      if (!entry.isLocking) return false;
      const held = this.locksOf(entry);
      if (entry.writeSet.points.length > 0 && hasScanned(effects, held.appended)) return true;
      return isLockedOut(wanted, held);
    });
  }

  readonly #makeLocks = (writeSet: ShardWriteSet): HeldLocks => {
    const { keys } = this.#deps;
    const catalog = this.#deps.catalog();
    const metadata = this.#deps.metadataLocks(writeSet);
    const texts = new Set<KeyText>(metadata?.keys);
    const touched = new Set<KeyText>([...writeSet.guards, ...(writeSet.reads?.keys ?? [])]);
    const collections = new Set(writeSet.staged?.map(({ collectionId }) => collectionId));
    for (const { key } of writeSet.records) {
      texts.add(keyText(key));
      collections.add(ownerOf(key));
    }
    for (const { key } of writeSet.entries) {
      texts.add(keyText(key));
      const index = indexOfEntry(catalog, key);
      if (index !== undefined) collections.add(index.collectionId);
    }
    for (const { recordKey } of writeSet.points) collections.add(ownerOf(recordKey));
    // Also lock the definitions, because the write set could not be applied if they changed.
    for (const id of collections) touched.add(keys.definitionText(id));
    for (const [name] of writeSet.idempotencyRecords) texts.add(this.#textOfRecord(name));
    const days: TextRange[] = [];
    PendingPoints.of(writeSet.points).forEachRange((range) => days.push(range));
    const written = new Footprint(texts, metadata?.ranges ?? []);
    return {
      written,
      touched: written.with(new Footprint(touched, writeSet.reads?.ranges ?? [])),
      appended: new Footprint(new Set(), days),
      collections,
    };
  };
}

const none: readonly Prepared[] = [];

function hasScanned({ reads }: Effects, footprint: Footprint): boolean {
  let isTouched = false;
  reads?.forEach(
    () => {},
    (range) => (isTouched ||= footprint.hasPartOf(range)),
  );
  return isTouched;
}

/** The read and written keys, including idempotency records and the definitions of written collections. */
function withDefinitions(effects: Effects, keys: KeySpace): Footprint {
  const texts = new Set<KeyText>();
  const note = (id: number): unknown => texts.add(keys.definitionText(id));
  const { writeBuffer } = effects;
  writeBuffer.records.forEach(({ parts }) => note(parts.collection.id));
  writeBuffer.entries.forEach(({ index }) => note(index.collectionId));
  for (const name of effects.idempotencyRecords.keys())
    texts.add(keyText(keys.idempotencyRecord(idempotencySuffix(name))));
  return footprintOf(effects).with(new Footprint(texts, []));
}
