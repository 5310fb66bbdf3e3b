import { ByteReader, ByteWriter, emptyBytes } from '@themisdb/base';
import { firstKeyOf, type KvOperation } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import {
  homeAt,
  keyTokensIn,
  transitHome,
  isWithinTenant,
  sizeOf,
  type TokenRange,
} from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import type { OwnedRanges } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { setU64 } from '../format/codec/integers.ts';
import type { CommandWriter } from '../format/command.ts';
import { encodeCount } from '../format/counters.ts';
import {
  idempotencyTag,
  keyText,
  metaName,
  ownedPrefixBytes,
  ownerOf,
  rangeOf,
  space,
  spaceOf,
  type KeySpace,
  type TextRange,
} from '../format/keys.ts';
import {
  encodeOwned,
  encodeOwnership,
  ownsStill,
  readOwned,
  readTransferKind,
  writeTransferKind,
} from '../format/owned-ranges.ts';
import { listInheritedHistory, listMovedHistory } from '../mvcc/moved-history.ts';
import type { BuiltCommand } from '../mvcc/shard-state.ts';
import type { Locks } from '../commit/validation.ts';
import type { ParticipantContext } from './context.ts';
import { emptyWriteSet, sinceWithoutReads, type ShardWriteSet } from './write-set.ts';
import { slotTags } from '../format/timed-keys.ts';
import { hasPlacedEntries } from '../catalog/persistent-index.ts';
import { timestampBytes } from '../format/timestamp.ts';

/** A link adds the records of one collection, from a staging area that the write set names. */
export type MovedWrite =
  KvOperation | { readonly type: 'link'; readonly region: Uint8Array; readonly from: Uint8Array };

/**
 * One shard's side of a step in a range move. Both sides commit in one transaction, so each ring token
 * always has exactly one owner, which holds its data.
 */
export interface Transfer {
  readonly range: TokenRange;
  /** The ranges that the shard owned when the transfer was built. They must be unchanged at commit. */
  readonly before: OwnedRanges;
  readonly after: OwnedRanges;
  /** Set on the target shard. */
  readonly source?: number | undefined;
  /** Puts and links on the target shard, or deletes on the source shard. */
  readonly operations: readonly MovedWrite[];
  /** Change of the number of entities, by collection. */
  readonly counts: readonly (readonly [collectionId: number, change: number])[];
  /**
   * Set on the source shard if the target owned no data before. An index scan that began earlier skipped the
   * target, and would not notice later writes there. All indexes therefore count as written on the source,
   * which makes such transactions conflict.
   */
  readonly addsOwner?: boolean | undefined;
  /**
   * Set if the range is split off in place (see `ShardSplits`). Such a transfer has no operations, because every
   * replica of the target already holds a copy of the data with this checksum.
   */
  readonly split?: { readonly checksum: number } | undefined;
}

const type = { put: 1, delete: 2, deleteRange: 3, link: 4 } as const;

export function encodeTransfer(transfer: Transfer): Uint8Array {
  const out = new ByteWriter(transfer.operations.reduce((sum, each) => sum + bytesOf(each), 1024));
  out.u64(transfer.range.start);
  out.u64(transfer.range.end - 1n);
  out.sized(encodeOwned(transfer.before));
  out.sized(encodeOwned(transfer.after));
  writeTransferKind(out, transfer);
  out.varint(transfer.source ?? 0);
  out.varint(transfer.counts.length);
  for (const [id, change] of transfer.counts) {
    out.varint(id);
    out.u8(change < 0 ? 1 : 0);
    out.varint(Math.abs(change));
  }
  for (const operation of transfer.operations) {
    out.u8(type[operation.type]);
    out.sized(firstKeyOf(operation));
    if (operation.type === 'link') out.sized(operation.from);
    if (operation.type === 'put') out.sized(operation.value);
    if (operation.type === 'deleteRange') out.sized(operation.lt);
  }
  return out.subarray();
}

function bytesOf(operation: MovedWrite): number {
  if (operation.type === 'link') return 8 + operation.region.length + operation.from.length;
  if (operation.type === 'deleteRange') return 8 + operation.gte.length + operation.lt.length;
  return 8 + operation.key.length + (operation.type === 'put' ? operation.value.length : 0);
}

function readHead(from: ByteReader): Pick<Transfer, 'range' | 'before' | 'after'> {
  const token = (): bigint => (BigInt(from.u32()) << 32n) | BigInt(from.u32());
  const range = { start: token(), end: token() + 1n };
  const before = readOwned(new ByteReader(from.sized()));
  const after = readOwned(new ByteReader(from.sized()));
  return { range, before, after };
}

/** Decodes only the ownership change, not the data. */
export function headOfTransfer(bytes: Uint8Array): ReturnType<typeof readHead> {
  return readHead(new ByteReader(bytes));
}

export function decodeTransfer(bytes: Uint8Array): Transfer {
  const from = new ByteReader(bytes);
  const { range, before, after } = readHead(from);
  const kind = readTransferKind(from);
  const source = from.varint() || undefined;
  const counts = Array.from({ length: from.varint() }, () => {
    const id = from.varint();
    const sign = from.u8() === 1 ? -1 : 1;
    return [id, sign * from.varint()] as const;
  });
  const operations: MovedWrite[] = [];
  while (!from.isAtEnd) {
    const tag = from.u8();
    const key = from.sized();
    if (tag === type.put) operations.push({ type: 'put', key, value: from.sized() });
    else if (tag === type.delete) operations.push({ type: 'delete', key });
    else if (tag === type.link) operations.push({ type: 'link', region: key, from: from.sized() });
    else operations.push({ type: 'deleteRange', gte: key, lt: from.sized() });
  }
  return { range, before, after, source, operations, counts, ...kind };
}

/** Returns the ring tokens that the shard gives away in this write set, if it is the source of a split. */
export function rangeSplitOffBy(writeSet: ShardWriteSet): TokenRange | undefined {
  const range = rangeGivenBy(writeSet);
  if (range === undefined) return undefined;
  const from = new ByteReader(writeSet.transfer!);
  readHead(from);
  return readTransferKind(from).split && range;
}

/** Returns the ring tokens that the shard gives up in this write set, if any. */
export function rangeGivenBy({ transfer }: ShardWriteSet): TokenRange | undefined {
  if (transfer === undefined) return undefined;
  const { range, before, after } = headOfTransfer(transfer);
  return sizeOf(after) < sizeOf(before) ? range : undefined;
}

/** Returns a write set that only stores a shard's current ownership. */
export function claimOf(owned: OwnedRanges): ShardWriteSet {
  const range = { start: 0n, end: 1n };
  const transfer = { range, before: owned, after: owned, operations: [], counts: [] };
  return writeSetOfTransfer(encodeTransfer(transfer), {
    since: sinceWithoutReads,
    reads: undefined,
  });
}

export function writeSetOfTransfer(
  transfer: Uint8Array,
  rest: Partial<Pick<ShardWriteSet, 'since' | 'reads' | 'definitions' | 'staged'>>,
): ShardWriteSet {
  return { ...emptyWriteSet, ...rest, transfer };
}

/**
 * Returns all key ranges that hold data of a token range, except index entries, which are derived from
 * the records.
 */
export function keyRangesOf(
  keys: KeySpace,
  catalog: CatalogView,
  range: TokenRange,
): readonly Required<Pick<TextKeyRange, 'gte' | 'lt'>>[] {
  const out = [idempotencyTag.record, ...slotTags].map((tag) =>
    tokensBehind(keys.idempotencyRecord(Uint8Array.of(tag)), range),
  );
  for (const { indexes, home } of catalog.all())
    for (const { id } of indexes.filter(hasPlacedEntries))
      for (const tokens of keyTokensIn(home, [range]))
        out.push(tokensBehind(keys.owned(space.placed, id), tokens));
  for (const { info } of catalog.content.entries)
    for (const tokens of keyTokensIn(info.home, [range]))
      for (const of of [space.record, space.history, space.series])
        out.push(tokensBehind(keys.owned(of, info.id), tokens));
  return out;
}

interface TextKeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

function tokensBehind(prefix: Uint8Array, { start, end }: TokenRange): TextKeyRange {
  const at = (token: bigint): Uint8Array => {
    const key = new Uint8Array(prefix.length + 8);
    key.set(prefix);
    setU64(key, prefix.length, token);
    return key;
  };
  return { gte: at(start), lt: end === 2n ** 64n ? rangeOf(prefix).lt : at(end) };
}

export function textRangesOf(
  keys: KeySpace,
  catalog: CatalogView,
  range: TokenRange,
): readonly TextRange[] {
  return keyRangesOf(keys, catalog, range).map(({ gte, lt }) => {
    return { gte: keyText(gte), lt: keyText(lt) };
  });
}

/**
 * Returns the read set of a transfer. It includes all collection definitions, because the data of a
 * collection or index created after the read would be left behind.
 */
export function readsOfTransfer(
  keys: KeySpace,
  catalog: CatalogView,
  range: TokenRange,
): readonly TextRange[] {
  const { gte, lt } = rangeOf(keys.meta(metaName.collection));
  return [{ gte: keyText(gte), lt: keyText(lt) }, ...textRangesOf(keys, catalog, range)];
}

/** Returns the key ranges that count as written by a transfer. */
export function writtenBy(
  keys: KeySpace,
  catalog: CatalogView,
  { range, addsOwner }: Pick<Transfer, 'range' | 'addsOwner'>,
): readonly TextRange[] {
  const ranges = textRangesOf(keys, catalog, range);
  if (addsOwner !== true) return ranges;
  const { gte, lt } = rangeOf(keys.whole(space.index));
  return [...ranges, { gte: keyText(gte), lt: keyText(lt) }];
}

/** Returns the keys that are locked while a range changes owner. */
export function locksOfTransfer(
  { keys, pipeline }: Pick<ParticipantContext, 'keys' | 'pipeline'>,
  transfer: Transfer,
): Locks {
  // Locking the ownership key blocks other transfers. It also blocks schema changes, whose new data
  // would be left behind on the source shard.
  const ranges = writtenBy(keys, pipeline.catalog, transfer);
  return { keys: [keyText(keys.meta(metaName.ownedRanges))], ranges };
}

/**
 * Writes one step of a range move into a command. All data in the moved range counts as written on both
 * shards, so that transactions which accessed it before the move conflict. This is necessary because neither
 * shard can validate them against the other shard's writes.
 */
export function buildTransfer(
  context: ParticipantContext,
  command: CommandWriter,
  transfer: Transfer,
  { version, catalog }: { readonly version: Timestamp; readonly catalog: CatalogView },
): Omit<BuiltCommand, 'command'> {
  const { range, after, source, operations, counts, addsOwner, split } = transfer;
  const { keys, columns, keyFilters, counters, statistics } = context;
  if (split !== undefined) buildSplit(context, command, transfer, { version, catalog });
  for (const operation of operations) {
    command.write(operation);
    const key = firstKeyOf(operation);
    if (operation.type === 'put') keyFilters.add(key);
    if (spaceOf(key) !== space.record) continue;
    if ('key' in operation) columns.invalidate(ownerOf(key), key);
    else columns.drop(ownerOf(key));
  }
  listMovedHistory(command, keys, { operations, version });
  const previous = new Map<number, number>();
  for (const [id, change] of counts) {
    previous.set(id, counters.get(id));
    counters.set(id, counters.get(id) + change);
    command.put(keys.meta(metaName.count, id), encodeCount(counters.get(id)));
  }
  command.put(
    keys.meta(metaName.ownedRanges),
    encodeOwnership({ owned: after, moved: range, addsOwner, split }),
  );
  if (source !== undefined) {
    // A table that was whole may be divided by now.
    const isOfTenant = isWithinTenant(range) && homeAt(range) > transitHome + 1;
    const name = isOfTenant ? metaName.lastTenantTransfer : metaName.lastTransfer;
    command.put(keys.meta(name, source), timestampBytes(version));
  }
  return {
    written: [{ text: keyText(keys.meta(metaName.ownedRanges)) }],
    ranges: writtenBy(keys, catalog, transfer),
    counts: new Map(counts),
    catalog: catalog.withOwned(after),
    undo: () => previous.forEach((count, id) => counters.set(id, count)),
    applied: () => {
      for (const operation of operations)
        if ('key' in operation && spaceOf(operation.key) === space.index)
          statistics.note(
            ownerOf(operation.key),
            operation.key,
            false,
            operation.type === 'put' ? 1 : -1,
          );
    },
  };
}

/** @throws WRITE_CONFLICT if the shard's ranges have changed since the transfer was built. */
export function mustOwnStill({ before }: Transfer, now: OwnedRanges): void {
  if (ownsStill(before, now)) return;
  throw themisError('WRITE_CONFLICT', {
    message: 'the shard owns other tokens than when the transfer began',
  });
}

/**
 * Checks on the target shard that the expected number of records arrived.
 * @throws WRITE_CONFLICT, so that the mover reads the step again.
 */
export function mustHaveArrivedIntact({ operations, counts, split }: Transfer): void {
  // Reject metadata keys, or a compromised node could use a range move to forge the cluster state in
  // shard 1.
  if (operations.some(writesMetadata))
    throw themisError('MOVE_REFUSED', {
      message: "a range move cannot write the cluster's metadata",
    });
  if (split !== undefined && operations.length === 0) return;
  // A staging area that is still open has all its files.
  const linked = operations.flatMap((each) => (each.type === 'link' ? ownerOf(each.region) : []));
  let missing = counts
    .filter(([id]) => !linked.includes(id))
    .reduce((sum, [, change]) => sum + Math.max(0, change), 0);
  for (const operation of operations)
    if (operation.type === 'put' && spaceOf(operation.key) === space.record) missing--;
  if (missing === 0) return;
  throw themisError('WRITE_CONFLICT', {
    message: `${missing} records of the range did not arrive`,
  });
}

function writesMetadata(write: MovedWrite): boolean {
  const key = firstKeyOf(write);
  if (write.type === 'link')
    return spaceOf(key) !== space.record || key.length !== ownedPrefixBytes;
  if (write.type !== 'put') return false;
  return spaceOf(key) === space.meta && String.fromCharCode(key[5]!) === metaName.metadata;
}

/** Writes the part of a split command that replaces the operations of a range move. */
function buildSplit(
  { keys, columns, keyFilters }: ParticipantContext,
  command: CommandWriter,
  { range, before }: Transfer,
  { version, catalog }: { readonly version: Timestamp; readonly catalog: CatalogView },
): void {
  if (before.length === 0) {
    // The Bloom filters of the new definitions assume that their collections are empty.
    keyFilters.clear();
    command.delete(keys.meta(metaName.stagedCopy));
    listInheritedHistory(command, keys, version);
    return;
  }
  for (const { gte, lt } of keyRangesOf(keys, catalog, range)) {
    if (spaceOf(gte) === space.record) columns.drop(ownerOf(gte));
    command.deleteRange(gte, lt);
  }
  command.put(keys.meta(metaName.disowned), emptyBytes);
}
