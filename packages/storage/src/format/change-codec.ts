import { assert, crc32c, pooledBytes } from '@themisdb/base';
import { getU32, getU64, setU32, setU64 } from './codec/integers.ts';
import { themisError, uuidFromBytes, writeUuid, type Uuid } from '@themisdb/protocol';
import type { Change } from '../contract/store.ts';
import type { Timestamp } from '../contract/transaction.ts';

/** The change feed shows a `rename` as a `rewrite` under the collection's old name. */
export type ChangeOperation = Change['operation'] | 'rename';

/** A change as stored in the change space. The document is read separately, at the change's version. */
export interface ChangeRecord {
  /** `define` is any schema change, and `points` a write to a time series. Only backups read them. For `event`, see `row-events.ts`. */
  readonly operation: ChangeOperation | 'define' | 'points' | 'load' | 'event';
  readonly collectionId: number;
  /** Absent for truncate and drop. */
  readonly uuid?: Uuid | undefined;
  readonly previousVersion?: Timestamp | undefined;
  /**
   * For `remove`, the result of `encodeRemovedKey`, or no bytes after an erasure; for `define`, that of `encodeStep`. For `points`, a block, or no
   * bytes if the series was emptied.
   */
  readonly detail?: Uint8Array | undefined;
}

/** Replaces the detail of a `remove` or `points` record; see `eraseMovedChanges`. Every real detail has another length. */
export const erasedDetail: Uint8Array = Uint8Array.of(0);

export function isErased(detail: Uint8Array | undefined): boolean {
  return detail?.length === erasedDetail.length;
}

/** Optional fields of a change log entry. Most entries have none. */
export interface ChangeExtras {
  /**
   * The version of the writes, if it differs from the command's timestamp. A distributed transaction has
   * one version, but its command on each shard has its own timestamp.
   */
  readonly version?: Timestamp | undefined;
}

export interface DecodedChanges extends ChangeExtras {
  /** The timestamp of the command, which increases from one command to the next. */
  readonly timestamp: Timestamp;
  readonly version: Timestamp;
  readonly changes: readonly ChangeRecord[];
}

/**
 * The changes of one command: `[crc32c u32][timestamp u64]`, then 29 bytes a change:
 * `[operation u8][collection u32][uuid 16][previous version u64, 0 = none]`.
 *
 * Extras, if any, precede the changes: `[0xff][bytes of the extras u32][version u64]`,
 * then the detail of each change that has one, as `[length u32][bytes]`.
 */
const headerBytes = 12;
export const changeBytes = 29;
const operations: readonly ChangeRecord['operation'][] = [
  'insert',
  'update',
  'remove',
  'truncate',
  'drop',
  'rewrite',
  'define',
  'points',
  'alter',
  'load',
  'event',
  'rename',
];
const backupOperations: ReadonlySet<string> = new Set(['define', 'points']);
const extrasMark = 0xff;
const extrasHeaderBytes = 13;

export function encodeChanges(
  timestamp: Timestamp,
  changes: readonly ChangeRecord[],
  extras?: ChangeExtras,
): Uint8Array {
  let extraBytes = 0;
  for (const { operation, detail } of changes)
    if (hasDetail(operation)) extraBytes += 4 + detail!.length;
  if (extras !== undefined || extraBytes > 0) extraBytes += extrasHeaderBytes;
  const out = pooledBytes(headerBytes + extraBytes + changes.length * changeBytes);
  setU64(out, 4, timestamp);
  if (extraBytes > 0) writeExtras(out, timestamp, changes, extras);
  let at = headerBytes + extraBytes;
  for (const { operation, collectionId, uuid, previousVersion } of changes) {
    out[at] = operations.indexOf(operation) + 1;
    setU32(out, at + 1, collectionId);
    if (uuid !== undefined) writeUuid(uuid, out, at + 5);
    if (previousVersion !== undefined) setU64(out, at + 21, previousVersion);
    at += changeBytes;
  }
  setU32(out, 0, crc32c(out, 4));
  return out;
}

function hasDetail(operation: ChangeRecord['operation']): boolean {
  return (
    operation === 'remove' ||
    operation === 'define' ||
    operation === 'points' ||
    operation === 'load' ||
    operation === 'event'
  );
}

function writeExtras(
  out: Uint8Array,
  timestamp: Timestamp,
  changes: readonly ChangeRecord[],
  { version = timestamp }: ChangeExtras = {},
): void {
  assert(version <= timestamp, 'the version is not later than the command');
  out[headerBytes] = extrasMark;
  setU64(out, headerBytes + 5, version);
  let at = headerBytes + extrasHeaderBytes;
  for (const { operation, detail } of changes) {
    if (!hasDetail(operation)) continue;
    setU32(out, at, detail!.length);
    out.set(detail!, at + 4);
    at += 4 + detail!.length;
  }
  setU32(out, headerBytes + 1, at - headerBytes);
}

/** Returns the offset of the first change. */
function changesStart(bytes: Uint8Array): number {
  const hasExtras = bytes.length > headerBytes && bytes[headerBytes] === extrasMark;
  return hasExtras ? headerBytes + getU32(bytes, headerBytes + 1) : headerBytes;
}

/**
 * Calls `visit` for each change of one entity, with the offset of its uuid and its previous version, which is rounded
 * to a number and is 0 for an insert. It is cheaper than `decodeChanges`.
 */
export function eachEntityChange(
  bytes: Uint8Array,
  visit: (collectionId: number, uuidAt: number, previous: number) => void,
): void {
  for (let at = changesStart(bytes); at < bytes.length; at += changeBytes) {
    if (bytes[at]! > operations.indexOf('remove') + 1) continue;
    visit(getU32(bytes, at + 1), at + 5, getU32(bytes, at + 21) * 2 ** 32 + getU32(bytes, at + 25));
  }
}

export function changeCount(bytes: Uint8Array): number {
  const count = (bytes.length - changesStart(bytes)) / changeBytes;
  assert(Number.isInteger(count) && count >= 0, 'a change takes 29 bytes');
  return count;
}

/** Whether the feed shows any of the changes. */
export function hasFeedChange(bytes: Uint8Array): boolean {
  for (let at = changesStart(bytes); at < bytes.length; at += changeBytes)
    if (!backupOperations.has(operations[bytes[at]! - 1]!)) return true;
  return false;
}

/** Returns the version of the command's writes. */
export function versionOfChanges(bytes: Uint8Array): Timestamp {
  return getU64(bytes, changesStart(bytes) === headerBytes ? 4 : headerBytes + 5);
}

/** @throws DATA_CORRUPT */
export function decodeChanges(bytes: Uint8Array): DecodedChanges {
  if (bytes.length < headerBytes || getU32(bytes, 0) !== crc32c(bytes, 4))
    throw themisError('DATA_CORRUPT', { message: 'a change record failed its checksum' });
  const timestamp = getU64(bytes, 4);
  const start = changesStart(bytes);
  const changes: ChangeRecord[] = [];
  let detailAt = headerBytes + extrasHeaderBytes;
  for (let at = start; at < bytes.length; at += changeBytes) {
    const operation = operations[bytes[at]! - 1];
    assert(operation !== undefined, 'the change log has an unknown operation');
    const previous = getU64(bytes, at + 21);
    const ofEntity = operation === 'insert' || operation === 'update' || operation === 'remove';
    changes.push({
      operation,
      collectionId: getU32(bytes, at + 1),
      uuid:
        ofEntity || operation === 'points' || operation === 'event'
          ? uuidFromBytes(bytes, at + 5)
          : undefined,
      previousVersion: previous === 0n ? undefined : previous,
      detail:
        hasDetail(operation) && detailAt < start
          ? bytes.subarray(detailAt + 4, (detailAt += 4 + getU32(bytes, detailAt)))
          : undefined,
    });
  }
  return { timestamp, version: versionOfChanges(bytes), changes };
}
