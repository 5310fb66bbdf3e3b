import { equalBytes, type Awaitable } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { KvRange } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { idAtEnd, isMeta, keyText, metaName, ownerOf, space, spaceOf } from '../format/keys.ts';
import { hasToken } from '../format/owned-ranges.ts';
import type { ParticipantContext } from './context.ts';
import { mustMatchSchema } from './preconditions.ts';
import type { HeldLocks, Prepared } from './prepared-transactions.ts';
import { addToState, isPatchable, type StateAt } from './recent-states.ts';
import type { SchemaVersions } from './shard.ts';
import { headOfTransfer } from './transfer.ts';
import type { ShardWriteSet } from './write-set.ts';
import { ringTokenOfKey } from '../catalog/key-placement.ts';

/** Describes the data that a read touches. */
export type ReadTarget =
  | { readonly keys: readonly Uint8Array[] }
  | { readonly range: KvRange }
  | { readonly collection: number }
  | { readonly ringRanges: readonly TokenRange[] };

/** Whether a prepared write set changes the result of a read, or a definition that the read relies on. */
export function affects(
  { prepared, keys, views }: Pick<ParticipantContext, 'prepared' | 'keys' | 'views'>,
  entry: Prepared,
  target: ReadTarget,
  schema: SchemaVersions,
): boolean {
  const { transfer, schemaStep } = entry.writeSet;
  const { catalog } = views.current;
  if (transfer !== undefined) {
    if (!('keys' in target)) return true;
    const moving = [headOfTransfer(transfer).range];
    return target.keys.some((key) =>
      hasToken(moving, ringTokenOfKey(catalog, key) ?? moving[0]!.start),
    );
  }
  // The decision of a primary shard writes its records of shared commits.
  if ('range' in target && target.range.gte && isMeta(target.range.gte, metaName.sharedCommit))
    return entry.primaryShard === keys.shard;
  // Most reads are ruled out without computing the locks.
  if (
    'keys' in target &&
    !entry.changesMetadata &&
    target.keys.length <= 4 &&
    !target.keys.some((key) => mayWrite(entry.writeSet, key))
  )
    return false;
  const locks = prepared.locksOf(entry);
  const isRedefined = (id: number): boolean => locks.written.has(keys.definitionText(id));
  if (schemaStep !== undefined && [...schema.keys()].some(isRedefined)) return true;
  if ('keys' in target) return target.keys.some((key) => writesKey(locks, key));
  if ('range' in target) return writesRange(locks, target.range);
  if ('collection' in target) return locks.collections.has(target.collection);
  return (
    entry.writeSet.staged !== undefined || writesRing(catalog, entry.writeSet, target.ringRanges)
  );
}

function mayWrite(
  { records, entries, idempotencyRecords }: ShardWriteSet,
  key: Uint8Array,
): boolean {
  const where = spaceOf(key);
  if (where === space.dedup) return idempotencyRecords.length > 0;
  const writes = where === space.record ? records : where === space.placed ? entries : undefined;
  return (
    writes === undefined || writes.length > 8 || writes.some((write) => equalBytes(write.key, key))
  );
}

function writesKey({ written, collections }: HeldLocks, key: Uint8Array): boolean {
  const where = spaceOf(key);
  if (where === space.history || where === space.series) return collections.has(ownerOf(key));
  if (isMeta(key, metaName.count) || isMeta(key, metaName.collectionVersion))
    return collections.has(idAtEnd(key));
  return written.has(keyText(key));
}

function writesRange({ written, collections }: HeldLocks, { gte, lt }: KvRange): boolean {
  if (gte === undefined || lt === undefined) return true;
  const where = spaceOf(gte);
  if (where === space.history || where === space.series) return collections.has(ownerOf(gte));
  if (where === space.change) return true;
  return written.hasPartOf({ gte: keyText(gte), lt: keyText(lt) });
}

function writesRing(
  catalog: CatalogView,
  { records, entries, points }: ShardWriteSet,
  ringRanges: readonly TokenRange[],
): boolean {
  const isInside = (key: Uint8Array): boolean =>
    hasToken(ringRanges, ringTokenOfKey(catalog, key)!);
  return (
    records.some(({ key }) => isInside(key)) ||
    entries.some(({ key }) => isInside(key)) ||
    points.some(({ recordKey }) => isInside(recordKey))
  );
}

/**
 * A snapshot of a shard, together with the transactions that were in doubt (prepared, but not yet committed
 * or aborted) at its read timestamp.
 *
 * Locks are per key: a read waits only for the in-doubt transactions that affect it. The outcome decides
 * how it continues:
 *
 * - Aborted, or committed above the read timestamp: the state is correct without the transaction.
 * - Committed at or below the read timestamp: its writes are added to the state. If they are more than single
 *   keys, as when a series is removed, the read fails with WRITE_CONFLICT.
 * - Committed above the read timestamp, but possibly acknowledged before the reader began: the state is
 *   stale, and the read fails with WRITE_CONFLICT.
 */
export class PinnedState {
  readonly state: StateAt;
  readonly confirm: () => Awaitable<void>;
  /** Whether the snapshot may lack the decision of a transaction, whose writes must then not be added. */
  mayLackDecision: ((entry: Prepared) => boolean) | undefined;
  readonly #context: ParticipantContext;
  readonly #readTimestamp: Timestamp;
  readonly #mayBeAcknowledged: (entry: Prepared) => boolean;
  #inDoubt: readonly Prepared[];
  #isReleased = false;

  /**
   * Takes over responsibility for releasing `state`. No command may be applied between opening `state` and
   * this call.
   */
  constructor(
    context: ParticipantContext,
    state: StateAt,
    readTimestamp: Timestamp,
    mayBeAcknowledged: (entry: Prepared) => boolean,
    confirm: () => Awaitable<void> = confirmed,
  ) {
    this.confirm = confirm;
    this.#context = context;
    this.state = state;
    this.#readTimestamp = readTimestamp;
    this.#mayBeAcknowledged = mayBeAcknowledged;
    this.#inDoubt = context.prepared.upTo(readTimestamp);
  }

  /** See `SnapshotHead.isLogPrefix`. */
  get isLogPrefix(): boolean {
    const { view, index, patches } = this.state;
    return this.#inDoubt.length === 0 && patches === undefined && index === view.index;
  }

  /**
   * Waits for the in-doubt transactions that affect a read. Returns undefined if there are none.
   * @throws WRITE_CONFLICT, NO_LEADER
   */
  settle(target: ReadTarget, schema: SchemaVersions): Promise<void> | undefined {
    if (this.#inDoubt.length > 0) {
      const relevant = this.#inDoubt.filter((entry) =>
        affects(this.#context, entry, target, schema),
      );
      if (relevant.length > 0) return this.#await(relevant, schema);
    }
    this.#mustBeReadable(schema);
    return undefined;
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#context.views.release(this.state.view);
  }

  async #await(entries: readonly Prepared[], schema: SchemaVersions): Promise<void> {
    await Promise.all(entries.map((entry) => entry.ended(this.#context.env.timers)));
    for (const entry of entries) if (this.#inDoubt.includes(entry)) this.#resolve(entry);
    this.#mustBeReadable(schema);
  }

  #resolve(entry: Prepared): void {
    const { result } = entry;
    assert(result !== undefined, 'a transaction is resolved only after it has ended');
    if (result === 'unknown') throw staleState();
    if (result !== 'aborted') {
      const isVisible = result.version <= this.#readTimestamp;
      if (isVisible ? entry.changesMetadata : this.#mayBeAcknowledged(entry)) throw staleState();
      if (isVisible && this.mayLackDecision?.(entry) === true) throw staleState();
      if (isVisible && !isPatchable(result)) throw staleState();
      if (isVisible) addToState(this.state, result);
    }
    this.#inDoubt = this.#inDoubt.filter((other) => other !== entry);
  }

  /** @throws TRANSACTION_ENDED if the state has been released. */
  mustBeOpen(): void {
    if (this.#isReleased)
      throw themisError('TRANSACTION_ENDED', {
        message: 'the transaction has ended; begin another',
      });
  }

  #mustBeReadable(schema: SchemaVersions): void {
    this.mustBeOpen();
    mustMatchSchema(this.state.view.catalog, schema);
  }
}

const confirmed = (): void => {};

function staleState(): Error {
  return themisError('WRITE_CONFLICT', {
    message: 'another transaction committed a change to the data that was being read; run it again',
  });
}
