import { compareBytes, concatBytes } from '@themisdb/base';
import { concat, type Vector } from '@themisdb/columnar';
import { compareAt } from '@themisdb/kv';
import { ownedPrefixBytes, ownerBytes } from '../../format/keys.ts';
import { decodeColumns, type ColumnSource } from './decode-columns.ts';

/** All entities in a range of record keys, possibly none. The shard in the keys has no meaning here. */
export interface ColumnRows {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  /** The ring token and the uuid of each entity, in ascending order. */
  readonly owners: Uint8Array;
  readonly vectors: readonly Vector[];
}

/** The version of an entity that replaces the one in some vectors. A removed entity has no body. */
export interface ChangedRow {
  readonly key: Uint8Array;
  readonly body: { readonly bytes: Uint8Array; readonly bodyStart: number } | undefined;
}

const shardBytes = 4;

function isBelow(key: Uint8Array, bound: Uint8Array): boolean {
  return compareAt(key, shardBytes, key.length, bound, shardBytes, bound.length) < 0;
}

function compareOwner(owners: Uint8Array, row: number, key: Uint8Array): number {
  return compareAt(
    owners,
    row * ownerBytes,
    (row + 1) * ownerBytes,
    key,
    ownedPrefixBytes,
    key.length,
  );
}

/** Returns the number of rows below a key of their collection. */
function rowsBelow(owners: Uint8Array, key: Uint8Array): number {
  let low = 0;
  for (let high = owners.length / ownerBytes; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareOwner(owners, middle, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the rows from `gte`, which is in their range, to `limit` at most. */
export function clipped(rows: ColumnRows, gte: Uint8Array, limit: Uint8Array): ColumnRows {
  const { owners, vectors } = rows;
  const isCut = compareBytes(limit, rows.lt) < 0;
  if (!isCut && compareBytes(gte, rows.gte) === 0) return rows;
  const [start, end] = [
    rowsBelow(owners, gte),
    isCut ? rowsBelow(owners, limit) : owners.length / ownerBytes,
  ];
  return {
    gte,
    lt: isCut ? limit : rows.lt,
    owners: owners.subarray(start * ownerBytes, end * ownerBytes),
    vectors: vectors.map((vector) => vector.slice(start, end)),
  };
}

/** Applies sorted changes within the range, by copying the rows between them. */
export function spliced(
  rows: ColumnRows,
  sources: readonly ColumnSource[],
  changes: readonly ChangedRow[],
): ColumnRows {
  if (changes.length === 0) return rows;
  const { gte, lt, owners } = rows;
  const count = owners.length / ownerBytes;
  const added = changes.filter(({ body }) => body !== undefined);
  const pieces: { readonly isAdded: boolean; readonly start: number; readonly end: number }[] = [];
  let [next, nextAdded, hasSameOwners] = [0, 0, true];
  for (const { key, body } of changes) {
    const row = rowsBelow(owners, key);
    const exists = row < count && compareOwner(owners, row, key) === 0;
    if (row > next) pieces.push({ isAdded: false, start: next, end: row });
    if (body !== undefined) pieces.push({ isAdded: true, start: nextAdded, end: ++nextAdded });
    next = exists ? row + 1 : row;
    hasSameOwners &&= exists === (body !== undefined);
  }
  pieces.push({ isAdded: false, start: next, end: count });
  const bodies = {
    buffers: added.map(({ body }) => body!.bytes),
    starts: Int32Array.from(added, ({ body }) => body!.bodyStart),
  };
  const vectors = rows.vectors.map((old, i) => {
    const [fresh] = decodeColumns(bodies, [sources[i]!], 0);
    return concat(
      pieces.map(({ isAdded, start, end }) => (isAdded ? fresh! : old).slice(start, end)),
    );
  });
  if (hasSameOwners) return { gte, lt, owners, vectors };
  const parts = pieces.map(({ isAdded, start, end }) =>
    isAdded
      ? added[start]!.key.subarray(ownedPrefixBytes)
      : owners.subarray(start * ownerBytes, end * ownerBytes),
  );
  return { gte, lt, owners: concatBytes(...parts), vectors };
}

/** Lays the sorted changes that only one reader sees over its scan. */
export async function* overlaidRows(
  scan: AsyncIterable<ColumnRows>,
  sources: readonly ColumnSource[],
  changes: readonly ChangedRow[],
): AsyncIterable<ColumnRows> {
  let end = 0;
  for await (const rows of scan) {
    const start = end;
    while (end < changes.length && isBelow(changes[end]!.key, rows.lt)) end++;
    yield spliced(rows, sources, changes.slice(start, end));
  }
}
