import { ByteReader, ByteWriter, hasCode } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import { sizeOf, type TokenRange } from '@themisdb/sharding';
import { themisError } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import { setU64 } from '../codec/integers.ts';
import type { StoreContext } from '../context.ts';
import { checkEnvelope } from '../envelope.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { listMovedHistory } from '../history/moved-history.ts';
import { keyText, metaName, ownerOf, rangeOf, space, spaceOf, type KeySpace } from '../keys.ts';
import type { CommandWriter } from '../log/command.ts';
import { encodeCount } from '../log/counters.ts';
import type { Formed } from '../log/pipeline.ts';
import { emptyPart, sinceNothing, type Part } from '../participant/part.ts';
import type { TextRange } from '../transaction/recent-writes.ts';
import type { Locks } from '../participant/prepared-book.ts';
import { encodeOwned, encodeOwnership, ownsStill, readOwned, type OwnedRanges } from './owned.ts';

/**
 * A small range of tokens goes from one shard to another, with everything that stands under them: as one of the two sees
 * it. Both parts are one transaction, so at every moment each token has one owner, and its data is there.
 */
export interface Transfer {
  readonly range: TokenRange;
  /** What the shard owned when this was made; it must be so still. */
  readonly before: OwnedRanges;
  readonly after: OwnedRanges;
  /** Puts on the shard that takes the range, deletes on the one that gives it. */
  readonly operations: readonly KvOperation[];
  /** Change of the number of entities, by collection. */
  readonly counts: readonly (readonly [collectionId: number, change: number])[];
  /**
   * Set on the shard that gives, if the other one owned nothing. Transactions read indexes only on shards that own
   * tokens, and would miss what is written on the other one from now on: so all indexes count as written here.
   */
  readonly addsOwner?: boolean | undefined;
}

const type = { put: 1, delete: 2, deleteRange: 3 } as const;

export function encodeTransfer(transfer: Transfer): Uint8Array {
  const out = new ByteWriter(transfer.operations.reduce((sum, each) => sum + bytesOf(each), 1024));
  out.u64(transfer.range.start);
  out.u64(transfer.range.end - 1n);
  out.sized(encodeOwned(transfer.before));
  out.sized(encodeOwned(transfer.after));
  out.u8(transfer.addsOwner === true ? 1 : 0);
  out.varint(transfer.counts.length);
  for (const [id, change] of transfer.counts) {
    out.varint(id);
    out.u8(change < 0 ? 1 : 0);
    out.varint(Math.abs(change));
  }
  for (const operation of transfer.operations) {
    out.u8(type[operation.type]);
    out.sized(operation.type === 'deleteRange' ? operation.gte : operation.key);
    if (operation.type === 'put') out.sized(operation.value);
    if (operation.type === 'deleteRange') out.sized(operation.lt);
  }
  return out.subarray();
}

function bytesOf(operation: KvOperation): number {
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

/** The change of owner alone, without decoding what moves. */
export function headOfTransfer(bytes: Uint8Array): ReturnType<typeof readHead> {
  return readHead(new ByteReader(bytes));
}

export function decodeTransfer(bytes: Uint8Array): Transfer {
  const from = new ByteReader(bytes);
  const { range, before, after } = readHead(from);
  const addsOwner = from.u8() === 1;
  const counts = Array.from({ length: from.varint() }, () => {
    const id = from.varint();
    const sign = from.u8() === 1 ? -1 : 1;
    return [id, sign * from.varint()] as const;
  });
  const operations: KvOperation[] = [];
  while (!from.isAtEnd) {
    const kind = from.u8();
    const key = from.sized();
    if (kind === type.put) operations.push({ type: 'put', key, value: from.sized() });
    else if (kind === type.delete) operations.push({ type: 'delete', key });
    else operations.push({ type: 'deleteRange', gte: key, lt: from.sized() });
  }
  return { range, before, after, operations, counts, addsOwner };
}

/** The tokens that a shard gives away by this part, if any. */
export function rangeGivenBy({ transfer }: Part): TokenRange | undefined {
  if (transfer === undefined) return undefined;
  const { range, before, after } = headOfTransfer(transfer);
  return sizeOf(after) < sizeOf(before) ? range : undefined;
}

/** The part of a transaction in which a shard only remembers what it owns. */
export function claimOf(owned: OwnedRanges): Part {
  const range = { start: 0n, end: 1n };
  const transfer = { range, before: owned, after: owned, operations: [], counts: [] };
  return partOfTransfer(encodeTransfer(transfer), { since: sinceNothing, reads: undefined });
}

export function partOfTransfer(transfer: Uint8Array, rest: Pick<Part, 'since' | 'reads'>): Part {
  return { ...emptyPart, ...rest, transfer };
}

/**
 * All ranges of keys that are ordered by token, for those tokens: where a transfer finds what it takes along, but for
 * index entries, which follow from the records.
 */
export function keyRangesOf(
  keys: KeySpace,
  catalog: CatalogView,
  range: TokenRange,
): readonly Required<Pick<TextKeyRange, 'gte' | 'lt'>>[] {
  const out = [
    tokensBehind(keys.whole(space.placed), range),
    tokensBehind(keys.answer(new Uint8Array(0)), range),
  ];
  for (const { info } of catalog.content.entries)
    for (const of of [space.record, space.history, space.series])
      out.push(tokensBehind(keys.owned(of, info.id), range));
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
 * What must not have changed since a range was read. The definitions of collections are among it: of a collection or
 * index that is newer than the copy, nothing would be taken along.
 */
export function readsOfTransfer(
  keys: KeySpace,
  catalog: CatalogView,
  range: TokenRange,
): readonly TextRange[] {
  const { gte, lt } = rangeOf(keys.meta(metaName.collection));
  return [{ gte: keyText(gte), lt: keyText(lt) }, ...textRangesOf(keys, catalog, range)];
}

/** All that counts as written by a transfer. */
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

/** What nobody else may use while a range changes its owner. */
export function locksOfTransfer(
  { keys, pipeline }: Pick<StoreContext, 'keys' | 'pipeline'>,
  transfer: Transfer,
): Locks {
  // One transfer at a time, and none while a collection is made: its records would not be taken along.
  const ranges = writtenBy(keys, pipeline.catalog, transfer);
  return { keys: [keyText(keys.meta(metaName.ownedRanges))], ranges };
}

/**
 * Writes a transfer into a command. All that stands under its tokens counts as written, on both shards: a transaction
 * that used it before cannot commit any more, as nobody knows what another shard has done to it since.
 */
export function formTransfer(
  context: StoreContext,
  command: CommandWriter,
  transfer: Transfer,
  version: Timestamp,
): Omit<Formed, 'command'> {
  const { range, after, operations, counts, addsOwner } = transfer;
  const { keys, pipeline, pages, presence, counters, statistics } = context;
  for (const operation of operations) {
    if (operation.type === 'deleteRange') {
      command.deleteRange(operation.gte, operation.lt);
      continue;
    }
    const { key } = operation;
    const where = spaceOf(key);
    if (where === space.record) pages.invalidate(ownerOf(key), key);
    if (operation.type === 'delete') command.delete(key);
    else {
      command.put(key, operation.value);
      if (where === space.record || where === space.placed) presence.add(key);
    }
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
    encodeOwnership({ owned: after, moved: range, addsOwner }),
  );
  return {
    written: [],
    ranges: writtenBy(keys, pipeline.catalog, transfer),
    counts: new Map(counts),
    catalog: pipeline.catalog.withOwned(after),
    undo: () => previous.forEach((count, id) => counters.set(id, count)),
    applied: () => {
      for (const operation of operations)
        if (operation.type !== 'deleteRange' && spaceOf(operation.key) === space.index)
          statistics.note(
            ownerOf(operation.key),
            operation.key,
            false,
            operation.type === 'put' ? 1 : -1,
          );
    },
  };
}

/** WRITE_CONFLICT where the shard has given or taken another range since. `now` is undefined where it never has. */
export function mustOwnStill({ before }: Transfer, now: OwnedRanges | undefined): void {
  if (now === undefined || ownsStill(before, now)) return;
  throw themisError('WRITE_CONFLICT', {
    message: 'the shard owns other tokens than when the transfer began',
  });
}

/**
 * Checks on the shard that takes a range, before it becomes the owner, that it has got as many records as the other one
 * gives up, each with the checksum it was written with. WRITE_CONFLICT otherwise, so that the step is read again.
 */
export function mustHaveArrivedWhole({ operations, counts }: Transfer): void {
  let missing = counts.reduce((sum, [, change]) => sum + Math.max(0, change), 0);
  for (const operation of operations)
    if (operation.type === 'put' && spaceOf(operation.key) === space.record)
      if (isWhole(operation.value)) missing--;
  if (missing === 0) return;
  throw themisError('WRITE_CONFLICT', {
    message: `${missing} records of the range did not arrive with their checksum`,
  });
}

function isWhole(envelope: Uint8Array): boolean {
  try {
    checkEnvelope(envelope);
    return true;
  } catch (error) {
    if (hasCode(error, 'DATA_CORRUPT')) return false;
    throw error;
  }
}
