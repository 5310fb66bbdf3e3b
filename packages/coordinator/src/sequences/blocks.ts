// The leader of the shard that stores a sequence hands out its values, from a block that it has logged ahead.
//
// 1. A node takes a block with a transaction that moves the stored position past it, and raises the stored epoch. So does
//    `setval`, and any change of the definition that affects the values.
// 2. Before each draw, the leader compares the stored epoch with that of its block. `LeaderShard` then confirms the leadership.
// 3. When half of the block is left, the node extends it in the background, so that no draw waits for a commit.
//
// A crash or a change of leader skips the rest of the block. Nothing depends on clocks, except the size of blocks.
//
// Invariants:
// Q1. A value is handed out only after a commit has moved the stored position past it.
// Q2. A block serves only requests that have arrived before a later epoch was committed. Values therefore rise across all nodes.
import { LRUCache } from 'lru-cache';
import { equalBytes, hasCode, isThemisError, type Env } from '@themisdb/base';
import type { Catalog, CollectionInfo } from '@themisdb/catalog';
import { retryError, retryReasonOf } from '@themisdb/protocol';
import {
  drawValues,
  incrementOf,
  isExhausted,
  readSequence,
  runTransaction,
  stateOfSequence,
  uuidOfSequenceState,
  writeSequence,
  type DrawnValues,
  type SequenceRequest,
  type SequenceResponse,
  type SequenceState,
  type ShardStore,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import {
  CommittedRecord,
  hasToken,
  onShard,
  tokenOfKey,
  type RecordPlaces,
} from '@themisdb/storage/format';
import { ringTokenOf } from '@themisdb/sharding';

const blocksMax = 10_000;
/** PostgreSQL logs the same number of values ahead. */
const sizeMin = 32n;
const sizeMax = 1024n;
/** A crash or a change of leader costs a quiet sequence at most one of this many values. */
const lossRatio = 1000n;
/** A block that needs an extension again within this time gets one of twice the size. */
const busyMs = 100;

interface Block {
  readonly sequence: CollectionInfo;
  readonly epoch: number;
  next: bigint;
  /** The stored position, as far as this node knows it to be committed. */
  end: bigint;
  size: bigint;
  extendedMs: number;
  /** Counts the draws, so that only the last one can be taken back. */
  draws: number;
  /** Set once a transaction may have overwritten the stored position, or is about to. */
  isSuspended: boolean;
  /** Where its epoch was last found, and the stored bytes that had it. */
  stored: StoredState | undefined;
}

interface StoredState {
  readonly replica: ShardStore;
  readonly key: Uint8Array;
  readonly token: bigint;
  bytes: Uint8Array;
}

/** Commits `work` in a transaction. */
export type RunTransaction = <Result>(
  work: (transaction: Transaction) => Promise<Result>,
) => Promise<{ readonly result: Result }>;

export interface SequenceBlocksDeps {
  readonly store: Store;
  readonly env: Pick<Env, 'clock' | 'reportBug'>;
  readonly places: RecordPlaces;
}

/** The blocks of one process. */
export class SequenceBlocks {
  readonly #deps: SequenceBlocksDeps;
  /** By the id of the sequence. Evicting a block only leaves a gap. */
  readonly #blocks = new LRUCache<number, Block>({ maxSize: blocksMax, sizeCalculation: () => 1 });
  /** The running attempts to take or extend a block. They never wait for a lock, and resolve with false after a conflict. */
  readonly #renewals = new Map<number, Promise<boolean>>();

  constructor(deps: SequenceBlocksDeps) {
    this.#deps = deps;
  }

  keyOf(sequence: CollectionInfo): Uint8Array {
    return this.#deps.places.ofUuid(sequence, uuidOfSequenceState(sequence)).key;
  }

  /** Serves a call to a shard that this node leads. The caller confirms the leadership afterwards. */
  async serve(replica: ShardStore, request: SequenceRequest): Promise<SequenceResponse> {
    if (request.type === 'give back') {
      this.#takeBack(request.id, request.values);
      return {};
    }
    const { sequence, state, block } = await this.#find(replica, request);
    if (request.type === 'draw') {
      // The caller steps through the values by its own definition.
      if (sequence.schemaVersion > request.schemaVersion) throw sequenceChanged();
      return await this.#draw(replica, request, sequence, block);
    }
    if (request.type === 'reclaim' && block !== undefined) block.isSuspended = true;
    return { position: { next: (block ?? state).next, isCalled: state.isCalled } };
  }

  /**
   * Returns the next value if that needs no wait.
   * @param isConfirmed Tells whether the leadership of a shard needs no check.
   */
  tryDraw(sequence: CollectionInfo, isConfirmed: (shard: number) => boolean): bigint | undefined {
    const block = this.#blocks.get(sequence.id);
    if (block?.stored === undefined || !isActive(block, sequence) || block.next === block.end)
      return undefined;
    if (!isConfirmed(block.stored.replica.participant.id) || !isStillStored(block, block.stored))
      return undefined;
    const value = block.next;
    this.#advance(block, 1n);
    return value;
  }

  /** Draws values in a transaction that can wait for locks, after the leader has met one. */
  async drawWith(
    run: RunTransaction,
    sequence: CollectionInfo,
    count: number,
  ): Promise<DrawnValues> {
    for (;;) {
      const block = (await this.#renew(run, sequence, BigInt(count)))!;
      if (block.next !== block.end && !block.isSuspended) return this.#take(block, count);
    }
  }

  /** See `Sequences.release`. */
  async release(): Promise<void> {
    await Promise.allSettled(this.#renewals.values());
    const unused = [...this.#blocks.values()].filter(
      ({ next, end, isSuspended }) => next !== end && !isSuspended,
    );
    await Promise.all(unused.map((block) => this.#release(block)));
  }

  async #release(block: Block): Promise<void> {
    block.isSuspended = true;
    await this.#runOnce(async (transaction) => {
      const sequence = currentIn(transaction.catalog, block.sequence);
      const state = await readSequence(transaction, sequence);
      if (state.epoch === block.epoch)
        await writeSequence(transaction, sequence, {
          ...state,
          next: block.next,
          epoch: state.epoch + 1,
        });
    }).catch((error: unknown) => {
      // That only leaves a gap.
      if (!isThemisError(error)) throw error;
    });
  }

  /** Step 2. Returns this node's block only if it is the newest. */
  async #find(
    replica: ShardStore,
    { id, schemaVersion }: SequenceRequest,
  ): Promise<{ sequence: CollectionInfo; state: SequenceState; block: Block | undefined }> {
    const { store } = this.#deps;
    if ((store.catalog().byId(id)?.schemaVersion ?? -1) < schemaVersion) await store.syncCatalog();
    const sequence = currentIn(store.catalog(), { id });
    const key = onShard(this.keyOf(sequence), replica.participant.id);
    const schema = new Map([[id, sequence.schemaVersion]]);
    const bytes = await readKey(replica, key, schema).catch(async (error: unknown) => {
      if (retryReasonOf(error) === 'stale catalog') await store.syncCatalog();
      throw error;
    });
    const state = stateOf(sequence, key, bytes);
    const block = this.#blocks.get(id);
    if (bytes === undefined || block?.epoch !== state.epoch)
      return { sequence, state, block: undefined };
    block.stored = { replica, key, token: ringTokenOf(sequence.home, tokenOfKey(key)!), bytes };
    return { sequence, state, block };
  }

  async #draw(
    replica: ShardStore,
    request: SequenceRequest & { readonly type: 'draw' },
    sequence: CollectionInfo,
    block: Block | undefined,
  ): Promise<SequenceResponse> {
    if (block !== undefined && isActive(block, sequence) && block.next !== block.end)
      return { values: this.#take(block, request.count) };
    const wanted = BigInt(Math.max(request.count, request.expected ?? 0));
    // An extension that is running would be too small for a batch.
    if (wanted > sizeMin) await Promise.allSettled([this.#renewals.get(sequence.id)]);
    const isRenewed = await this.#renewOnce(sequence, wanted);
    return isRenewed ? await this.serve(replica, request) : {};
  }

  #take(block: Block, wanted: number): DrawnValues {
    const { next: first, epoch } = block;
    const count = min(BigInt(wanted), leftIn(block));
    this.#advance(block, count);
    return { first, count: Number(count), epoch, draw: block.draws };
  }

  #advance(block: Block, count: bigint): void {
    const { sequence } = block;
    block.next += count * incrementOf(sequence);
    block.draws++;
    if (block.size === 0n || 2n * leftIn(block) > block.size) return;
    if (this.#renewals.has(sequence.id)) return;
    // Only the leader has found its block stored.
    if (block.stored === undefined || isExhausted(sequence, block.end)) return;
    // Step 3. A draw that finds the block empty tries again, and reports the error.
    this.#renewOnce(sequence, 0n).catch((error: unknown) => {
      if (!isThemisError(error)) this.#deps.env.reportBug?.(error);
    });
  }

  #takeBack(id: number, { first, epoch, draw }: DrawnValues): void {
    const block = this.#blocks.get(id);
    if (block?.epoch !== epoch || block.draws !== draw || block.isSuspended) return;
    block.next = first;
    block.draws++;
  }

  /** @param wanted With 0, a block is only extended. */
  #renewOnce(sequence: CollectionInfo, wanted: bigint): Promise<boolean> {
    const renew = async (): Promise<boolean> => {
      try {
        const count = wanted && wanted + quietSize(sequence);
        await this.#renew((work) => this.#runOnce(work), sequence, count);
        return true;
      } catch (error) {
        if (hasCode(error, 'WRITE_CONFLICT', 'UNKNOWN_OUTCOME')) return false;
        throw error;
      } finally {
        this.#renewals.delete(sequence.id);
      }
    };
    const renewing = this.#renewals.get(sequence.id) ?? Promise.resolve().then(renew);
    this.#renewals.set(sequence.id, renewing);
    return renewing;
  }

  #runOnce<Result>(
    work: (transaction: Transaction) => Promise<Result>,
  ): Promise<{ result: Result }> {
    return runTransaction(this.#deps.store, { attemptsMax: 1 }, work);
  }

  /** Returns the block that has been taken or extended, if any. */
  async #renew(
    run: RunTransaction,
    sequence: CollectionInfo,
    wanted: bigint,
  ): Promise<Block | undefined> {
    const { result } = await run((transaction) => this.#logAhead(transaction, sequence, wanted));
    if (result === undefined) return undefined;
    const { block, end, size } = result;
    // Extensions can finish out of order.
    if ((end - block.end) * incrementOf(block.sequence) > 0n) block.end = end;
    block.size = size;
    block.extendedMs = this.#nowMs();
    if (block.epoch > (this.#blocks.get(sequence.id)?.epoch ?? -1))
      this.#blocks.set(sequence.id, block);
    return block;
  }

  /** Steps 1 and 3: extends this node's block if it is the newest, and otherwise takes a new one. */
  async #logAhead(
    transaction: Transaction,
    planned: CollectionInfo,
    wanted: bigint,
  ): Promise<{ block: Block; end: bigint; size: bigint } | undefined> {
    const sequence = currentIn(transaction.catalog, planned);
    const state = await readSequence(transaction, sequence);
    const old = this.#blocks.get(sequence.id);
    const own = old?.epoch === state.epoch ? old : undefined;
    if (own !== undefined && isActive(own, sequence)) {
      if (!isExhausted(sequence, state.next)) {
        const isBusy = this.#nowMs() - own.extendedMs < busyMs;
        const size = isBusy ? min(max(2n * own.size, 1n), sizeMax) : quietSize(sequence);
        const { after } = drawValues(sequence, state, max(size, wanted));
        await writeSequence(transaction, sequence, after);
        return { block: own, end: after.next, size };
      }
      // The last values must be used before the sequence cycles or fails.
      if (own.next !== state.next) return { block: own, end: state.next, size: own.size };
    }
    if (wanted === 0n) return undefined;
    // The new block begins with what this node's last one has left.
    if (own !== undefined) own.isSuspended = true;
    const from = { next: (own ?? state).next, isCalled: true, epoch: state.epoch + 1 };
    const { first, after } = drawValues(sequence, from, wanted);
    await writeSequence(transaction, sequence, after);
    const block = newBlock(sequence, from.epoch, first);
    return { block, end: after.next, size: block.size };
  }

  #nowMs(): number {
    return this.#deps.env.clock.monotonicMs();
  }
}

/** A sequence that was dropped meanwhile makes the statement run again, on the new catalog. */
export function currentIn(catalog: Catalog, { id }: Pick<CollectionInfo, 'id'>): CollectionInfo {
  const sequence = catalog.byId(id);
  if (sequence !== undefined) return sequence;
  throw sequenceChanged();
}

function sequenceChanged(): Error {
  return retryError('stale catalog', 'a sequence was changed during the transaction; run it again');
}

function newBlock(sequence: CollectionInfo, epoch: number, next: bigint): Block {
  const unused = { draws: 0, isSuspended: false, stored: undefined };
  const size = quietSize(sequence);
  return { sequence, epoch, next, end: next, size, extendedMs: -Infinity, ...unused };
}

function quietSize(sequence: CollectionInfo): bigint {
  return min(sizeMin, stepsOf(sequence) / lossRatio);
}

/** The number of values after the first. */
export function stepsOf({ sql }: CollectionInfo): bigint {
  const { min: low, max: high, increment } = sql!.sequence!;
  const steps = (BigInt(high) - BigInt(low)) / BigInt(increment);
  return max(steps, -steps);
}

function isActive(block: Block, { schemaVersion }: CollectionInfo): boolean {
  return !block.isSuspended && block.sequence.schemaVersion === schemaVersion;
}

function leftIn({ sequence, next, end }: Block): bigint {
  return (end - next) / incrementOf(sequence);
}

/** Step 2 without a wait. Returns false if it cannot tell. */
function isStillStored({ sequence, epoch }: Block, stored: StoredState): boolean {
  const { replica, key, token } = stored;
  const { engine, prepared } = replica.context;
  if (!prepared.isEmpty || !hasToken(replica.participant.owned, token)) return false;
  const bytes = engine.get(key);
  if (bytes instanceof Promise) bytes.catch(() => undefined);
  if (bytes instanceof Promise || bytes === undefined) return false;
  if (equalBytes(bytes, stored.bytes)) return true;
  if (stateOf(sequence, key, bytes).epoch !== epoch) return false;
  stored.bytes = bytes;
  return true;
}

async function readKey(
  { participant }: ShardStore,
  key: Uint8Array,
  schema: ReadonlyMap<number, number>,
): Promise<Uint8Array | undefined> {
  const { state, values } = await participant.read({ keys: [key], ringRanges: [], schema });
  state.release();
  return values[0];
}

function stateOf(
  sequence: CollectionInfo,
  key: Uint8Array,
  bytes: Uint8Array | undefined,
): SequenceState {
  return stateOfSequence(sequence, bytes && new CommittedRecord(sequence, key, bytes).document());
}

function min(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
