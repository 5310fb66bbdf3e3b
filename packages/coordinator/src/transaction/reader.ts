import {
  andThen,
  assert,
  compareBytes,
  concatBytes,
  equalBytes,
  merge,
  thresholds,
  type Awaitable,
  type Value,
  noItems,
} from '@themisdb/base';
import { type KvEntry, type KvChange, MergedCursor, PagedCursor } from '@themisdb/kv';
import { themisError, type Uuid } from '@themisdb/protocol';
import { keyTokensIn, type TokenRange } from '@themisdb/sharding';
import { type CollectionInfo, type IndexInfo, ringRangesOfEntries } from '@themisdb/catalog';
import {
  isUniqueLookup,
  type IndexEntry,
  type IndexRange,
  type ScanRequest,
  type StoredRecord,
  keyText,
  readsGlobalEntries,
} from '@themisdb/storage';
import {
  ownerBytes,
  rangeOf,
  space,
  type KeyText,
  type AnyRecord,
  keysInRingRange,
  RecordPlace,
} from '@themisdb/storage/format';
import {
  isKeyEnough,
  StoredEntry,
  globalRangeOf,
  keyRangeOf,
  type KeyRange,
} from '@themisdb/storage/indexes';
import { rowsPerRead, sizedScan } from '@themisdb/storage/mvcc';
import { mergeScan, type ReadSet } from '@themisdb/storage/commit';
import { keptRowsMax, type ViewCache } from './fetched-rows.ts';
import type { TransactionState } from './state.ts';
import type { VisibleWrites } from './command-snapshot.ts';
import { collectionVersion, countEntities } from '../read/scans.ts';

const mustFetch = Symbol('must fetch');
/** A scan that needs more than its first batch continues with at least this many rows at a time. */
const laterRowsMin = 32;
const noValue = new Uint8Array(0);

export interface RecordedScan extends ScanRequest {
  /** Records the scanned range instead of the transaction's read set. */
  readonly readSet?: ReadSet;
}

export function readRecord(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
  visible?: VisibleWrites,
  readSet?: ReadSet,
): Awaitable<AnyRecord | undefined> {
  const place = state.placeOf(collection, uuid);
  const known = recordAtHand(state, collection, place, visible, readSet);
  if (known !== mustFetch) return known;
  const reading = state.stored(visible).getOne(place.key);
  if (!(reading instanceof Promise))
    return reading && state.recordOf(collection, place.key, reading);
  // A read that did not have to wait is as cheap as the cache.
  return fetchAndKeep(state, cacheToFill(state, visible), collection, place, reading);
}

/** Records the read of a row, and returns its result unless it has to be fetched. */
function recordAtHand(
  state: TransactionState,
  collection: CollectionInfo,
  place: RecordPlace,
  visible: VisibleWrites | undefined,
  readSet: ReadSet | undefined,
): AnyRecord | undefined | typeof mustFetch {
  const { key } = place;
  const { validated, fetched } = state.reads;
  if (state.hasWrites) {
    const pending = (visible ?? state.writes.buffer).records.get(place.text);
    if (pending !== undefined) return pending.afterIn(collection);
  }
  if (readSet !== undefined) readSet.addKey(place.text);
  else if (validated !== undefined) state.noteRead(place.text);
  if (fetched !== undefined) {
    const { locked } = fetched;
    if (locked !== undefined && equalBytes(locked.recordKey, key)) return locked;
    const row = fetched.cache?.row(collection.id, place.uuid);
    if (row !== undefined && seesAllLayers(state, visible))
      return row.envelope && state.recordOf(collection, key, row.envelope);
  }
  return mustFetch;
}

/** Returns the cache for the results of a read that is beginning, if a write may need them. */
function cacheToFill(state: TransactionState, visible?: VisibleWrites): ViewCache | undefined {
  if (state.readOnly || !seesAllLayers(state, visible)) return undefined;
  return state.reads.openFetched().openCache();
}

async function fetchAndKeep(
  state: TransactionState,
  cache: ViewCache | undefined,
  collection: CollectionInfo,
  place: RecordPlace,
  reading: Promise<Uint8Array | undefined>,
): Promise<AnyRecord | undefined> {
  const envelope = await reading;
  cache?.makeRoom();
  cache?.addRow(place, envelope);
  return envelope && state.recordOf(collection, place.key, envelope);
}

/** Reads the stored record of an index entry. The entry ends with the token and the uuid, so nothing is hashed. */
export function readOwner(
  state: TransactionState,
  collection: CollectionInfo,
  entry: StoredEntry,
): Awaitable<AnyRecord | undefined> {
  state.mustBeOpen();
  const key = state.deps.keys.recordOfEntry(collection.id, entry.key);
  const known = state.reads.fetched?.cache?.row(collection.id, entry.uuid);
  if (known !== undefined) return known.envelope && state.recordOf(collection, key, known.envelope);
  const reading = state.stored().getOne(key);
  if (!(reading instanceof Promise)) return reading && state.recordOf(collection, key, reading);
  const place = new RecordPlace(collection.id, entry.uuid, key);
  return fetchAndKeep(state, cacheToFill(state), collection, place, reading);
}

/** Only such reads share the `ViewCache`. */
function seesAllLayers({ layers }: TransactionState, visible: VisibleWrites | undefined): boolean {
  return visible === undefined || visible.layers.length === layers.length;
}

export function readRecords(
  state: TransactionState,
  collection: CollectionInfo,
  names: readonly (Uuid | IndexEntry)[],
  visible?: VisibleWrites,
  readSet?: ReadSet,
  mayStop: boolean = false,
): Awaitable<(AnyRecord | undefined)[]> {
  const { validated, fetched } = state.reads;
  const isTracked =
    !state.readOnly || state.hasWrites || (readSet ?? validated ?? fetched) !== undefined;
  return isTracked
    ? readTracked(state, collection, names, visible, readSet, mayStop)
    : readStored(state, collection, names, visible, mayStop);
}

/** For a transaction that neither notes nor keeps what it reads, and so needs only the keys. */
function readStored(
  state: TransactionState,
  collection: CollectionInfo,
  names: readonly (Uuid | IndexEntry)[],
  visible: VisibleWrites | undefined,
  mayStop: boolean,
): Awaitable<(AnyRecord | undefined)[]> {
  if (names.length === 0) return [];
  const keys = names.map((name) =>
    name instanceof StoredEntry
      ? state.deps.keys.recordOfEntry(collection.id, name.key)
      : placeOf(state, collection, name).key,
  );
  return andThen(state.readKeys(keys, state.stored(visible), mayStop), (found) =>
    found.map((envelope, i) => envelope && state.recordOf(collection, keys[i]!, envelope)),
  );
}

function readTracked(
  state: TransactionState,
  collection: CollectionInfo,
  names: readonly (Uuid | IndexEntry)[],
  visible: VisibleWrites | undefined,
  readSet: ReadSet | undefined,
  mayStop: boolean,
): Awaitable<(AnyRecord | undefined)[]> {
  const out: (AnyRecord | undefined)[] = new Array<AnyRecord | undefined>(names.length).fill(
    undefined,
  );
  const missing: Uint8Array[] = [];
  const positions: number[] = [];
  const places: RecordPlace[] = [];
  for (let i = 0; i < names.length; i++) {
    const place = placeOf(state, collection, names[i]!);
    const known = recordAtHand(state, collection, place, visible, readSet);
    if (known !== mustFetch) {
      out[i] = known;
      continue;
    }
    missing.push(place.key);
    positions.push(i);
    places.push(place);
  }
  if (missing.length === 0) return out;
  const cache = missing.length <= keptRowsMax ? cacheToFill(state, visible) : undefined;
  const reading = state.readKeys(missing, state.stored(visible), mayStop);
  return andThen(reading, (found) => {
    cache?.makeRoom();
    found.forEach((envelope, i) => {
      cache?.addRow(places[i]!, envelope);
      out[positions[i]!] = envelope && state.recordOf(collection, missing[i]!, envelope);
    });
    return found.length < missing.length ? out.slice(0, positions[found.length]) : out;
  });
}

function placeOf(
  state: TransactionState,
  collection: CollectionInfo,
  name: Uuid | IndexEntry,
): RecordPlace {
  if (!(name instanceof StoredEntry))
    return state.placeOf(collection, typeof name === 'string' ? name : name.uuid);
  // The entry ends with the token and the uuid, so nothing is hashed.
  const key = state.deps.keys.recordOfEntry(collection.id, name.key);
  return new RecordPlace(collection.id, name.uuid, key);
}

export function scanRecords(
  state: TransactionState,
  collection: CollectionInfo,
  request: RecordedScan,
  visible?: VisibleWrites,
): AsyncIterableIterator<StoredRecord[]> {
  if (request.ringRanges !== undefined)
    return scanRingRanges(
      state,
      collection,
      request,
      keyTokensIn(collection.home, request.ringRanges),
      visible,
    );
  const range = rangeOf(state.deps.keys.owned(space.record, collection.id));
  return scanRecordRange(state, collection, range, request, visible);
}

async function* scanRingRanges(
  state: TransactionState,
  collection: CollectionInfo,
  request: RecordedScan,
  ringRanges: readonly TokenRange[],
  visible?: VisibleWrites,
): AsyncIterableIterator<StoredRecord[]> {
  const prefix = state.deps.keys.owned(space.record, collection.id);
  let { limit } = request;
  for (const ringRange of request.reverse === true ? ringRanges.toReversed() : ringRanges) {
    const range = keysInRingRange(prefix, ringRange);
    for await (const rows of scanRecordRange(
      state,
      collection,
      range,
      { ...request, limit },
      visible,
    )) {
      if (limit !== undefined) limit -= rows.length;
      yield rows;
    }
  }
}

function scanRecordRange(
  state: TransactionState,
  collection: CollectionInfo,
  range: KeyRange,
  request: RecordedScan,
  visible?: VisibleWrites,
): AsyncIterableIterator<StoredRecord[]> {
  const rowBytes = state.deps.catalogShard.columns.rowBytes(collection.id);
  return trackedScan(state, range, request, {
    own: (visible ?? state.writes.buffer).records.slice(keyText(range.gte), keyText(range.lt)),
    visible,
    rowsAtOnce: rowBytes && rowsPerRead(rowBytes),
    fromEngine: ({ key, value }: KvEntry): AnyRecord => state.recordOf(collection, key, value),
    fromOwn: (pending): AnyRecord | undefined => pending.afterIn(collection),
  });
}

export async function* scanEntries(
  state: TransactionState,
  given: IndexInfo,
  indexRange: IndexRange,
  request: RecordedScan,
  visible?: VisibleWrites,
): AsyncIterableIterator<IndexEntry[]> {
  const index = mustBeUsable(state, given);
  const seesAllShards = state.options.isShardLocal !== true;
  if (seesAllShards && isUniqueLookup(index, indexRange.equal)) {
    const entry = await findUnique(state, index, indexRange.equal, visible);
    if (entry !== undefined && (request.limit ?? 1) > 0) yield [entry];
    return;
  }
  const range = keyRangeOf(state.deps.encoderOf(index), indexRange);
  const ringRanges = ringRangesOfEntries(index, indexRange.equal) ?? request.ringRanges;
  if (ringRanges?.length === 0) return;
  const isGlobal =
    seesAllShards && ringRanges === undefined && readsGlobalEntries(index, indexRange.equal.length);
  const scanned = isGlobal ? globalRangeOf(state.deps.encoderOf(index), indexRange) : range;
  const entryOf = (key: Uint8Array, value: Uint8Array): IndexEntry =>
    new StoredEntry(index, isGlobal ? state.deps.keys.entryOfGlobal(index.id, key) : key, value);
  const own = (visible ?? state.writes.buffer).entries.slice(
    keyText(scanned.gte),
    keyText(scanned.lt),
  );
  yield* trackedScan(
    state,
    scanned,
    ringRanges === request.ringRanges ? request : merge(request, { ringRanges }),
    {
      own,
      visible,
      rowsAtOnce: thresholds.scanBatchEntries,
      fromEngine: ({ key, value }: KvEntry) => entryOf(key, value),
      fromOwn: ({ key, value }) => value && entryOf(key, value),
    },
  );
}

/** Implements `TableReader.findUnique`. It reads the claim (the entry that reserves the values), because a point read is cheaper than a scan. */
export function findUnique(
  state: TransactionState,
  given: IndexInfo,
  values: readonly Value[],
  visible?: VisibleWrites,
): Awaitable<IndexEntry | undefined> {
  state.mustBeOpen();
  const index = mustBeUsable(state, given);
  const near = ringRangesOfEntries(index, values);
  if (near?.length === 0) return undefined;
  const prefix = keyRangeOf(state.deps.encoderOf(index), { equal: values }).gte;
  const claim = state.deps.keys.claimOfTuple(prefix, prefix.length, near?.[0]!.start);
  return andThen(readEntry(state, claim, visible), (owner) => {
    if (owner === undefined) return undefined;
    assert(owner.length === ownerBytes, 'a claim holds token and uuid');
    const key = concatBytes(prefix, owner);
    const value = isKeyEnough(index, values) ? noValue : readEntry(state, key, visible);
    return andThen(value, (found) => found && new StoredEntry(index, key, found));
  });
}

interface CursorRequest {
  readonly reverse: boolean;
  readonly visible: VisibleWrites | undefined;
}

/** Implements `TableReader.tryVisitIndex`. */
export function tryVisitEntries(
  state: TransactionState,
  given: IndexInfo,
  indexRange: IndexRange,
  { reverse, visible }: CursorRequest,
  visit: (entry: IndexEntry) => boolean,
): boolean {
  const index = mustBeUsable(state, given);
  const range = keyRangeOf(state.deps.encoderOf(index), indexRange);
  const own = state.hasWrites
    ? (visible ?? state.writes.buffer).entries.slice(keyText(range.gte), keyText(range.lt))
    : noItems;
  return tryVisit(state, range, { reverse, visible }, own, (key, value) =>
    visit(new StoredEntry(index, key, value)),
  );
}

/** Implements `TableReader.tryVisitRecords`. */
export function tryVisitRecords(
  state: TransactionState,
  collection: CollectionInfo,
  visible: VisibleWrites | undefined,
  visit: (record: StoredRecord) => boolean,
): boolean {
  const range = rangeOf(state.deps.keys.owned(space.record, collection.id));
  const pending = state.hasWrites ? (visible ?? state.writes.buffer).records : undefined;
  const own =
    pending
      ?.slice(keyText(range.gte), keyText(range.lt))
      .map(({ key, after }) => ({ key, value: after && noValue })) ?? noItems;
  // A stored record is never empty.
  return tryVisit(state, range, { reverse: false, visible }, own, (key, value) =>
    visit(
      value === noValue
        ? pending!.get(keyText(key))!.afterIn(collection)!
        : state.recordOf(collection, key, value),
    ),
  );
}

/** Like `trackedScan`, without waiting. @param own The transaction's writes within the range, in key order. */
function tryVisit(
  state: TransactionState,
  range: KeyRange,
  { reverse, visible }: CursorRequest,
  own: readonly KvChange[],
  visit: (key: Uint8Array, value: Uint8Array) => boolean,
): boolean {
  state.mustBeOpen();
  if (compareBytes(range.gte, range.lt) >= 0) return true;
  const stored = state.stored(visible).cursor(range, reverse);
  if (stored.isStalled) return false;
  const cursor =
    own.length === 0
      ? stored
      : new MergedCursor([PagedCursor.over(reverse ? own.toReversed() : own), stored], reverse);
  const seen = state.reads.validated?.addOpenRange(keyText(range.gte), keyText(range.lt), reverse);
  try {
    while (cursor.advance()) {
      seen?.reach(keyText(cursor.key));
      if (visit(cursor.key, cursor.value!)) return true;
    }
    if (!cursor.isStalled) seen?.reachEnd();
    return !cursor.isStalled;
  } finally {
    if (seen !== undefined) state.reads.validated?.closeRange(seen);
  }
}

function readEntry(
  state: TransactionState,
  key: Uint8Array,
  visible?: VisibleWrites,
): Awaitable<Uint8Array | undefined> {
  const text = keyText(key);
  state.noteRead(text);
  const pending = state.hasWrites ? (visible ?? state.writes.buffer).entries.get(text) : undefined;
  if (pending !== undefined) return pending.value;
  const known = state.reads.fetched?.cache;
  if (known?.hasEntry(text) === true && seesAllLayers(state, visible)) return known.entry(text);
  const reading = state.stored(visible).getOne(key);
  if (!(reading instanceof Promise)) return reading;
  return fetchAndKeepEntry(cacheToFill(state, visible), text, reading);
}

async function fetchAndKeepEntry(
  cache: ViewCache | undefined,
  key: KeyText,
  reading: Promise<Uint8Array | undefined>,
): Promise<Uint8Array | undefined> {
  const value = await reading;
  cache?.makeRoom();
  cache?.addEntry(key, value);
  return value;
}

/**
 * Returns the snapshot's definition of the index, because the caller's may be outdated. An index that became ready
 * after the snapshot was taken is incomplete in that snapshot.
 */
export function mustBeUsable(state: TransactionState, index: IndexInfo): IndexInfo {
  const seen = state.catalog.byId(index.collectionId)?.indexes.find(({ id }) => id === index.id);
  if (seen?.state === 'ready' && state.reads.asOf === undefined) return seen;
  if (state.reads.asOf !== undefined)
    throw themisError('NOT_IMPLEMENTED', {
      message: 'indexes cannot be read as of an earlier timestamp; scan the collection',
    });
  throw themisError('WRITE_CONFLICT', {
    message: `index "${index.name}" was not ready when this transaction began; begin another one`,
  });
}

interface ScanSources<Own extends { readonly text: KeyText }, Out> {
  /** The transaction's own writes within the range, in key order. */
  readonly own: readonly Own[];
  readonly visible: VisibleWrites | undefined;
  /** Undefined if the size of the entries is not known. */
  readonly rowsAtOnce: number | undefined;
  readonly fromEngine: (entry: KvEntry) => Out;
  fromOwn(own: Own): Out | undefined;
}

/**
 * Scans the snapshot merged with the transaction's writes as of the start of the scan.
 * Adds the scanned interval to the read set.
 */
async function* trackedScan<Own extends { readonly text: KeyText }, Out>(
  state: TransactionState,
  range: KeyRange,
  request: RecordedScan,
  parts: ScanSources<Own, Out>,
): AsyncIterableIterator<Out[]> {
  state.mustBeOpen();
  if (compareBytes(range.gte, range.lt) >= 0) return;
  const readSet = request.readSet ?? state.reads.validated;
  const seen = readSet?.addOpenRange(keyText(range.gte), keyText(range.lt), request.reverse);
  const { rowsAtOnce } = parts;
  const stored = state.stored(parts.visible);
  const options = {
    ringRanges: request.ringRanges,
    onReadAhead: request.onReadAhead,
    reverse: request.reverse,
    limit: parts.own.length === 0 ? request.limit : undefined,
    batchEntries:
      request.batchRows ?? (rowsAtOnce && Math.min(rowsAtOnce, request.limit ?? Infinity)),
  };
  const batches =
    options.batchEntries === undefined
      ? sizedScan(stored, range, options)
      : options.batchEntries <
          Math.min(laterRowsMin, request.limit ?? Infinity, rowsAtOnce ?? Infinity)
        ? sizedScan(stored, range, { ...options, batchEntries: laterRowsMin }, options.batchEntries)
        : stored.scan(range, options);
  let left = request.limit ?? Infinity;
  try {
    if (left <= 0) return;
    const merged =
      parts.own.length === 0 ? batches : mergeScan(batches, parts, request.reverse ?? false);
    for await (const batch of merged) {
      const isStored = Array.isArray(batch);
      const all = isStored ? batch.map(parts.fromEngine) : batch.rows;
      const rows = all.length > left ? all.slice(0, left) : all;
      left -= rows.length;
      seen?.reach(isStored ? keyText(batch[rows.length - 1]!.key) : batch.keyAt(rows.length - 1));
      yield rows;
      state.mustBeOpen();
      if (left === 0) return;
    }
    seen?.reachEnd();
  } finally {
    if (seen !== undefined) readSet!.closeRange(seen);
  }
}

export async function countRecords(
  state: TransactionState,
  collection: CollectionInfo,
  visible?: VisibleWrites,
): Promise<number> {
  const { keys } = state.deps;
  if (state.reads.validated !== undefined) {
    const range = rangeOf(keys.owned(space.record, collection.id));
    state.reads.validated.addRange({ gte: keyText(range.gte), lt: keyText(range.lt) });
  }
  const committed = await countEntities(state.reads.view, collection.id);
  return committed + ((visible ?? state.writes).counts.get(collection.id) ?? 0);
}

/** See `TableReader.collectionVersion`. */
export async function readCollectionVersion(
  state: TransactionState,
  { id, retention }: CollectionInfo,
): Promise<string | undefined> {
  // A collection with a retention period has no version, because its points expire without a commit.
  if (!state.readOnly || state.reads.asOf !== undefined || retention !== undefined)
    return undefined;
  return await collectionVersion(state.reads.view, id);
}
