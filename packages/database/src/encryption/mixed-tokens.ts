// During a key rotation, an index holds tokens computed with several keys. The tokens of an entity come
// from the key with which that entity was last written.
import { compareValues, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  declaredFields,
  mergeSorted,
  tokensAt,
  valueOfPath,
  type CollectionInfo,
  type IndexEntry,
  type IndexInfo,
  type IndexRange,
  type ScanRequest,
  type StoredRecord,
  type Transaction,
} from '@themisdb/storage';
import type { DocumentCipher } from './document-cipher.ts';
import { tokenRanges } from './encrypted-index.ts';
import { tokenKeysOf } from './keyrings.ts';

/**
 * Scans the token ranges of every key and merges the results. Entries are ordered by the fields after
 * the first `equalCount`, which sorted queries rely on.
 */
export async function* scanUnderKeys(
  rangesByKey: readonly (readonly IndexRange[])[],
  scan: (tokenRange: IndexRange) => AsyncIterable<IndexEntry[]>,
  { equalCount, reverse, limit = Infinity }: ScanRequest & { readonly equalCount: number },
): AsyncGenerator<IndexEntry[], void> {
  async function* scanInOrder(ranges: readonly IndexRange[]): AsyncGenerator<IndexEntry[], void> {
    for (const tokenRange of ranges) yield* scan(tokenRange);
  }
  // If the range has no token as a bound, as in a search for null, all keys produce the same ranges.
  const distinct = rangesByKey.filter(
    (one, n) => n === 0 || compareValues(boundsOf(one), boundsOf(rangesByKey[0]!)) !== 0,
  );
  if (distinct.length === 1) return yield* scanInOrder(distinct[0]!);
  const compare = (a: IndexEntry, b: IndexEntry): number =>
    (reverse === true ? -1 : 1) *
    compareValues(a.values.slice(equalCount), b.values.slice(equalCount));
  let left = limit;
  for await (const entries of mergeSorted(distinct.map(scanInOrder), compare)) {
    if (entries.length > 0) yield entries.slice(0, left);
    left -= entries.length;
    if (left <= 0) return;
  }
}

function boundsOf(ranges: readonly IndexRange[]): Value {
  return ranges.map(({ equal, lower }) => [...equal, lower?.value ?? null]);
}

/**
 * Enforces unique indexes across keys; the store enforces them for the newest key. Writers create tokens
 * only with the newest key, so reading the snapshot is enough.
 *
 * @throws UNIQUE_VIOLATION if another entity has the same value under an older key.
 */
export async function mustBeFreeUnderOldKeys(
  cipher: DocumentCipher,
  transaction: Transaction,
  collection: CollectionInfo,
  {
    before,
    after: record,
  }: { readonly before?: StoredRecord | undefined; readonly after?: StoredRecord | undefined },
): Promise<void> {
  const indexes = collection.indexes.filter(
    (index) => isUniqueByTokens(collection, index) && index.state === 'ready',
  );
  if (record === undefined || indexes.length === 0) return;
  const plain = cipher.decrypt(collection, record.uuid, record.document());
  const old = before && cipher.decrypt(collection, before.uuid, before.document());
  for (const index of indexes) {
    const tuples = tuplesOf(collection, index, plain);
    // An entity that keeps its unique values needs no check. This holds for every write of the rotation job.
    if (old && compareValues(tuples, tuplesOf(collection, index, old)) === 0) continue;
    const ranges = tuples.flatMap((equal) =>
      tokenKeysOf(collection)
        .slice(0, -1)
        .flatMap((key) => tokenRanges(cipher, collection, index, { range: { equal }, key })),
    );
    for (const tokenRange of ranges)
      for await (const [holder] of transaction.scanIndex(collection, index, tokenRange))
        if (holder !== undefined && holder.uuid !== record.uuid)
          throw valueTaken(index.name, declaredFields(collection, index), plain['_key'] as string);
  }
}

export function isUniqueByTokens(
  collection: CollectionInfo,
  { unique, paths }: IndexInfo,
): boolean {
  return unique && paths.some((path) => tokensAt(collection, path));
}

/** Returns the plaintext values of each index entry of a document. */
function tuplesOf(collection: CollectionInfo, { paths }: IndexInfo, plain: Value): Value[][] {
  return paths.reduce<Value[][]>(
    (tuples, path) => {
      const tokens = tokensAt(collection, path);
      const value = valueOfPath(plain, tokens ? { steps: [tokens.attribute] } : path);
      const values = path.expandAfter === undefined ? [value] : (value as readonly Value[]);
      return tuples.flatMap((tuple) => values.map((one) => [...tuple, one]));
    },
    [[]],
  );
}

function valueTaken(name: string, fields: readonly string[], key: string): Error {
  return themisError('UNIQUE_VIOLATION', {
    message: `the entity with the key ${JSON.stringify(key)} cannot have these values: another one has them already, and index "${name}" is unique`,
    details: { index: name, fields, key },
  });
}
