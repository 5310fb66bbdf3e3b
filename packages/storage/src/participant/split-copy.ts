import { crc32c, emptyBytes, equalBytes, TimeSlice } from '@themisdb/base';
import {
  checksumOf as nativeChecksum,
  plainOperations,
  filterBlock,
  isBulkWrite,
  packRuns,
  piecesOf,
  scanBlocks,
  type KvBatch,
  type KvBlock,
  type KvEntry,
  type KvOperation,
  type KvPiece,
  type KvRange,
  type KvSnapshot,
} from '@themisdb/kv';
import { sizeOf, type TokenRange } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import { expiryEntryOf } from '../changes/idempotency-records.ts';
import {
  idempotencyTag,
  keyBytes,
  keyText,
  ownedPrefixBytes,
  ownerOf,
  rangeOf,
  space,
  spaceOf,
  textRangeOf,
  type KeyText,
  type TextRange,
} from '../format/keys.ts';
import { keyTokensOf, onShard, tokenOfKey } from '../format/ring-keys.ts';
import { inheritedHistoryKey } from '../mvcc/moved-history.ts';
import { mergeOverlapping } from '../commit/read-set.ts';
import type { ShardContext } from '../commit/context.ts';
import { textRangesOf } from './transfer.ts';
import type { ReadView } from '../mvcc/read-views.ts';
import { isEntitySpace, regions, sentFileBytes, writesOfRun } from '../format/regions.ts';
import { getU32 } from '../format/codec/integers.ts';
import { KeysInRanges, ringTokenOfKey } from '../catalog/key-placement.ts';

/** The number of keys per engine call, which takes the event loop a millisecond or two. */
const batchEntries = 256;
/** Copying this many bytes takes about as long as reading one more key. */
const bytesPerKeyCost = 64;
const shardBytes = 4;
/** From this size on, a native checksum is worth its call. */
const nativeChecksumBytesMin = 512;
/**
 * The first round rests after this much work. Elapsed time would be no measure, because most of it passes while a read waits
 * for its turn on a busy event loop.
 */
const slice = { bytes: 2 * 1024 * 1024, keys: 8192 };
/** A key that is written on its own costs as much as this many in a block. */
const singleKeyCost = 8;
/** Sharing a file takes about as long as copying this many bytes. */
const shareWork = 256 * 1024;

/** One key whose value changes in the copy. An undefined value means that the key is absent. */
interface Difference {
  readonly key: Uint8Array;
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
}

/** The work of one call to `SplitCopy.next`. */
export interface CopiedBatch {
  /** The writes that bring the copy up to date, with the keys of the target shard. */
  readonly operations: KvBatch;
  readonly bytes: number;
  /** The change in the number of copied entities. */
  readonly entities: number;
  /** The bytes that count towards the size of a step, if `bytes` are reported by a later batch. */
  readonly work?: number;
}

/**
 * Computes a copy of one ring range of a replica while that replica keeps applying commands.
 *
 * The copy proceeds in rounds, and each round reads one view of the replica. The first round copies the whole
 * range. Each later round copies the keys that were written during the round before, so the rounds get shorter.
 *
 * Records and claims that lie in run files are not written again: both shards use the same files, until merges replace them.
 * They are read once, for the counts and the checksum. Index entries are ordered by value, so they are filtered into new files.
 *
 * Invariant: after a round, the copy equals the ring range in the view of that round, unless it `isOutdated`.
 */
export class SplitCopy {
  readonly range: TokenRange;
  /** The number of copied entities, by collection. */
  readonly counts: Map<number, number> = new Map<number, number>();
  /** The sum of the checksums of all copied keys and values. It does not depend on the order of copying. */
  checksum = 0;
  readonly #source: ShardContext;
  /** All ring ranges of the source. */
  readonly #owned: readonly TokenRange[];
  readonly #target: Pick<ShardContext, 'keys' | 'statistics'>;
  readonly #slice: TimeSlice;
  /** The definitions when the latest round began. */
  #catalog: CatalogView;
  #isOutdated = false;
  #unreported = { bytes: 0, entities: 0 };
  #sinceRest = { bytes: 0, keys: 0 };
  #writtenKeys = new Set<KeyText>();
  #writtenRanges: TextRange[];
  /**
   * The views of the last complete round and of the current round. A plain engine snapshot would not do, because it
   * can include a batch that has not been passed to `note` yet.
   */
  #previous: ReadView | undefined;
  #current: ReadView | undefined;
  /** The differences that the current round has read, but `next` has not returned yet. */
  #unsent: readonly Difference[] = [];
  #round: AsyncGenerator<readonly Difference[] | CopiedBatch, void> | undefined;
  /** The cost of the first round, as estimated at its start and as spent so far. See `costOf`. */
  readonly #cost = { expected: Infinity, spent: 0 };

  constructor(
    source: ShardContext,
    target: Pick<ShardContext, 'keys' | 'statistics'>,
    range: TokenRange,
    owned: readonly TokenRange[],
  ) {
    this.range = range;
    this.#owned = owned;
    this.#source = source;
    this.#target = target;
    this.#slice = TimeSlice.background(source.env);
    const { keys, views } = source;
    this.#catalog = views.current.catalog;
    // Index entries are ordered by value, so all of them have to be read to find those of the range.
    const { gte, lt } = rangeOf(keys.whole(space.index));
    this.#writtenRanges = [
      ...textRangesOf(keys, views.current.catalog, range),
      { gte: keyText(gte), lt: keyText(lt) },
    ];
  }

  /** Whether a table has changed its home, so that other rows belong to the range than those that were copied. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  /** The number of keys that the next round has to copy. Infinity if it has to scan, or a round is running. */
  get backlog(): number {
    const isScanning = this.#round !== undefined || this.#writtenRanges.length > 0;
    return isScanning ? Infinity : this.#writtenKeys.size;
  }

  /** The estimated share of the first round that is complete. The later rounds are short. */
  get share(): number {
    const { expected, spent } = this.#cost;
    return this.#previous === undefined ? Math.min(1, spent / Math.max(1, expected)) : 1;
  }

  /** The number of keys that are remembered for the next round. */
  get remembered(): number {
    return this.#writtenKeys.size;
  }

  /** Records a batch in the turn of the event loop in which the source replica makes it visible. */
  note(batch: KvBatch): void {
    for (const write of batch)
      if (isBulkWrite(write) && copiedSpaces.has(spaceOf(write.region)))
        this.#writtenRanges.push(textRangeOf(write.region));
    for (const operation of plainOperations(batch)) {
      if (operation.type !== 'deleteRange') {
        const { key } = operation;
        // The home of a new collection is known only in the next round.
        const isNew =
          copiedSpaces.has(spaceOf(key)) &&
          spaceOf(key) !== space.dedup &&
          this.#catalog.collectionOf(key) === undefined;
        if (isNew || this.#includes(key, this.#catalog)) this.#writtenKeys.add(keyText(key));
      } else if (copiedSpaces.has(spaceOf(operation.gte)))
        this.#writtenRanges.push({ gte: keyText(operation.gte), lt: keyText(operation.lt) });
    }
  }

  /**
   * Returns the next batch of the current round, starting a round if necessary, or undefined when it has ended.
   * @param bytesMax The batch ends with the value that reaches this size.
   */
  async next(bytesMax: number): Promise<CopiedBatch | undefined> {
    if (this.#unsent.length === 0) {
      const { done, value } = await (this.#round ??= this.#runRound(bytesMax)).next();
      if (done === true) return (this.#round = undefined);
      if ('operations' in value) return value;
      this.#unsent = value;
    }
    let bytes = 0;
    const last = this.#unsent.findIndex(({ after }) => (bytes += after?.length ?? 0) >= bytesMax);
    const count = last === -1 ? this.#unsent.length : last + 1;
    const differences = this.#unsent.slice(0, count);
    this.#unsent = this.#unsent.slice(count);
    return this.#translate(differences);
  }

  /** Releases the views. No call to `next` may be in flight. */
  async close(): Promise<void> {
    await this.#round?.return();
    for (const view of [this.#previous, this.#current])
      if (view !== undefined) this.#source.views.release(view);
  }

  async *#runRound(bytesMax: number): AsyncGenerator<readonly Difference[] | CopiedBatch, void> {
    const { engine, views } = this.#source;
    const previous = this.#previous?.snapshot();
    const snapshot = (this.#current = views.hold()).snapshot();
    const [earlier, { catalog }] = [this.#catalog, this.#current];
    this.#catalog = catalog;
    this.#isOutdated ||= catalog
      .changesSince(earlier)
      .some(
        ({ before }) => before && before.home !== (catalog.entry(before.id)?.info ?? before).home,
      );
    const ranges = mergeOverlapping(this.#writtenRanges);
    const isIncluded = (key: Uint8Array): boolean =>
      this.#includes(key, catalog.collectionOf(key) === undefined ? earlier : catalog);
    const texts = [...this.#writtenKeys].filter(
      (text) =>
        !ranges.some(({ gte, lt }) => gte <= text && text < lt) && isIncluded(keyBytes(text)),
    );
    [this.#writtenKeys, this.#writtenRanges] = [new Set(), []];
    if (previous === undefined) this.#cost.expected = await this.#estimateCost(ranges, snapshot);
    for (const range of ranges) {
      if (previous !== undefined) yield* this.#scan(range, previous, 'before', earlier);
      yield* isEntitySpace(spaceOf(keyBytes(range.gte)))
        ? this.#copyRuns(range, snapshot, bytesMax)
        : this.#scan(range, snapshot, 'after', catalog);
    }
    for (let start = 0; start < texts.length; start += batchEntries) {
      const keys = texts.slice(start, start + batchEntries).map(keyBytes);
      const before = previous && (await engine.multiGet(keys, { snapshot: previous }));
      const after = await engine.multiGet(keys, { snapshot });
      yield keys.map((key, i) => ({ key, before: before?.[i], after: after[i] }));
    }
    if (this.#previous !== undefined) views.release(this.#previous);
    [this.#previous, this.#current] = [this.#current, undefined];
  }

  /**
   * Estimates the cost of scanning the ranges. Hashing spreads keys evenly over the ring, so the token that the first
   * batch of a range reaches predicts the size of that range. Old versions can outnumber the records.
   */
  async #estimateCost(ranges: readonly TextRange[], snapshot: KvSnapshot): Promise<number> {
    const { engine, views, counters, keys } = this.#source;
    const { start, end } = this.range;
    let cost = 0;
    const sampleOf = async (range: KvRange): Promise<KvEntry[]> => {
      const sample: KvEntry[] = [];
      for await (const batch of engine.scan(range, { snapshot, limit: batchEntries }))
        sample.push(...batch);
      return sample;
    };
    // All index entries are read, but only those of the range are copied.
    const copiedShare = Number(end - start) / Number(sizeOf(this.#owned));
    for (const { id, indexes } of views.current.catalog.all())
      for (const index of counters.get(id) > 0 ? indexes : []) {
        const sample = await sampleOf(rangeOf(keys.owned(space.index, index.id)));
        cost += (counters.get(id) * costOf(sample, copiedShare)) / Math.max(1, sample.length);
      }
    for (const { gte, lt } of ranges) {
      const range = { gte: keyBytes(gte), lt: keyBytes(lt) };
      if (spaceOf(range.gte) === space.index) continue;
      const sample = await sampleOf(range);
      const tokens = keyTokensOf(range.gte, range.lt) ?? this.range;
      const reached =
        sample.length < batchEntries ? tokens.end : tokenOfKey(sample.at(-1)!.key)! + 1n;
      cost += (costOf(sample) * Number(tokens.end - tokens.start)) / Number(reached - tokens.start);
    }
    return cost;
  }

  /** Copies records, index entries or claims as run files. */
  async *#copyRuns(
    range: TextRange,
    snapshot: KvSnapshot,
    bytesMax: number,
  ): AsyncGenerator<CopiedBatch, void> {
    const keys = { gte: keyBytes(range.gte), lt: keyBytes(range.lt) };
    const maySharePieces = this.#previous === undefined && spaceOf(keys.gte) !== space.index;
    const pieces = maySharePieces ? piecesOf(this.#source.engine, keys, { snapshot }) : [];
    const blocks = this.#blocksOf(range, snapshot);
    if (pieces.some(({ extent }) => extent !== undefined)) {
      for (const piece of pieces) yield* this.#share(piece, bytesMax);
      for await (const _ of blocks) yield this.#withProgress([]);
    } else
      for await (const operations of this.#packed(blocks, bytesMax))
        yield this.#withProgress(operations);
  }

  async *#share(piece: KvPiece, bytesMax: number): AsyncGenerator<CopiedBatch, void> {
    if (piece.extent !== undefined) {
      const region = onShard(piece.extent.gte.slice(0, ownedPrefixBytes), this.#target.keys.shard);
      yield {
        operations: [{ type: 'share', region, piece }],
        bytes: 0,
        entities: 0,
        work: shareWork,
      };
    } else
      for await (const operations of this.#packed(piece.blocks(), bytesMax))
        yield { operations, bytes: 0, entities: 0, work: sentFileBytes(this.#source.limits) };
  }

  async *#packed(
    blocks: AsyncIterable<KvBlock> | Iterable<KvBlock>,
    bytesMax: number,
  ): AsyncGenerator<KvBatch, void> {
    const { limits } = this.#source;
    const fileBytes = Math.min(bytesMax, sentFileBytes(limits));
    for await (const { region, file } of packRuns(blocks, regions, fileBytes))
      yield writesOfRun({ region: onShard(region, this.#target.keys.shard), file }, limits);
  }

  #withProgress(operations: KvBatch): CopiedBatch {
    const batch = { operations, ...this.#unreported };
    this.#unreported = { bytes: 0, entities: 0 };
    return batch;
  }

  /** Yields the entries of the ring range, and adds them to the counts and the checksum. */
  async *#blocksOf({ gte, lt }: TextRange, snapshot: KvSnapshot): AsyncGenerator<KvBlock, void> {
    const included = new KeysInRanges(this.#catalog, [this.range]);
    const isIndex = spaceOf(keyBytes(gte)) === space.index;
    for await (const block of scanBlocks(
      this.#source.engine,
      { gte: keyBytes(gte), lt: keyBytes(lt) },
      { snapshot },
    )) {
      const { bytes } = block;
      await this.#giveWay(block.places.length / 4, sizeOfBlock(block));
      yield filterBlock(block, (places, at) => {
        const start = places[at]!;
        const end = places[at + 1]!;
        this.#cost.spent++;
        if (!included.has(bytes, start, end)) return false;
        const size = end - start + places[at + 3]! - places[at + 2]!;
        this.#cost.spent += size / bytesPerKeyCost;
        this.#unreported.bytes += size;
        const ofKey = crc32c(bytes, start + shardBytes, end);
        this.checksum =
          (this.checksum + withValue(ofKey, bytes, places[at + 2]!, places[at + 3]!)) >>> 0;
        if (bytes[start + shardBytes] === space.record) {
          const id = getU32(bytes, start + ownedPrefixBytes - 4);
          this.counts.set(id, (this.counts.get(id) ?? 0) + 1);
          this.#unreported.entities++;
        }
        if (isIndex)
          this.#target.statistics.notePut(
            getU32(bytes, start + ownedPrefixBytes - 4),
            bytes,
            start + ownedPrefixBytes,
            end,
          );
        return true;
      });
    }
  }

  /** Yields the entries of a key range as removals (`before`) or as insertions (`after`). */
  async *#scan(
    { gte, lt }: TextRange,
    snapshot: KvSnapshot,
    side: 'before' | 'after',
    catalog: CatalogView,
  ): AsyncGenerator<readonly Difference[], void> {
    const range = { gte: keyBytes(gte), lt: keyBytes(lt) };
    for await (const batch of this.#source.engine.scan(range, { snapshot, batchEntries })) {
      await this.#giveWay(singleKeyCost * batch.length, sizeOfEntries(batch));
      this.#cost.spent += costOf(batch);
      yield batch
        .filter(({ key }) => this.#includes(key, catalog))
        .map(({ key, value }) =>
          side === 'before'
            ? { key, before: value, after: undefined }
            : { key, before: undefined, after: value },
        );
    }
  }

  /** Later rounds must outrun the writes, and the last one holds them up. */
  async #giveWay(keys: number, bytes: number): Promise<void> {
    if (this.#previous !== undefined) return;
    const done = this.#sinceRest;
    done.keys += keys;
    done.bytes += bytes;
    if (done.keys < slice.keys && done.bytes < slice.bytes) return;
    this.#sinceRest = { bytes: 0, keys: 0 };
    await this.#slice.next();
  }

  #includes(key: Uint8Array, catalog: CatalogView): boolean {
    if (spaceOf(key) === space.dedup && key[5] === idempotencyTag.expiry) return false;
    const token = ringTokenOfKey(catalog, key);
    return token !== undefined && this.range.start <= token && token < this.range.end;
  }

  #translate(differences: readonly Difference[]): CopiedBatch {
    const operations: KvOperation[] = [];
    let [bytes, entities] = [0, 0];
    for (const { key: original, before, after } of differences) {
      if (before === after || (before && after && equalBytes(before, after))) continue;
      const key = onShard(original, this.#target.keys.shard);
      if (before !== undefined) {
        this.checksum = (this.checksum - checksumOf(key, before)) >>> 0;
        for (const each of [key, this.#companionOf(key, before)])
          if (each !== undefined) operations.push({ type: 'delete', key: each });
      }
      if (after !== undefined) {
        this.checksum = (this.checksum + checksumOf(key, after)) >>> 0;
        bytes += key.length + after.length;
        operations.push({ type: 'put', key, value: after });
        const companion = this.#companionOf(key, after);
        if (companion !== undefined)
          operations.push({ type: 'put', key: companion, value: emptyBytes });
      }
      const change = (after === undefined ? 0 : 1) - (before === undefined ? 0 : 1);
      const id = ownerOf(key);
      if (spaceOf(key) === space.index) this.#target.statistics.note(id, key, false, change);
      if (spaceOf(key) !== space.record) continue;
      entities += change;
      this.counts.set(id, (this.counts.get(id) ?? 0) + change);
    }
    return { operations, bytes, entities };
  }

  /** Returns the key by which the target shard will find an old version or an idempotency record when it expires. */
  #companionOf(key: Uint8Array, value: Uint8Array): Uint8Array | undefined {
    const { keys } = this.#target;
    if (spaceOf(key) === space.history) return inheritedHistoryKey(keys, key);
    return spaceOf(key) === space.dedup ? expiryEntryOf(keys, key, value) : undefined;
  }
}

/** The spaces whose keys belong to ring tokens. */
export const copiedSpaces: ReadonlySet<number> = new Set([
  space.record,
  space.history,
  space.index,
  space.series,
  space.dedup,
  space.placed,
]);

function checksumOf(key: Uint8Array, value: Uint8Array): number {
  return withValue(crc32c(key, shardBytes), value, 0, value.length);
}

/** Continues the checksum of a key over its value. */
function withValue(ofKey: number, bytes: Uint8Array, start: number, end: number): number {
  return (end - start < nativeChecksumBytesMin ? crc32c : nativeChecksum)(bytes, start, end, ofKey);
}

function sizeOfBlock({ places }: KvBlock): number {
  let bytes = 0;
  for (let at = 0; at < places.length; at += 2) bytes += places[at + 1]! - places[at]!;
  return bytes;
}

function sizeOfEntries(entries: readonly KvEntry[]): number {
  return entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}

/** The time that copying the entries takes, in units of one key. */
function costOf(entries: readonly KvEntry[], copiedShare = 1): number {
  return entries.length + (copiedShare * sizeOfEntries(entries)) / bytesPerKeyCost;
}
