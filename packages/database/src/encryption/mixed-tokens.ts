// An index on an encrypted attribute stores search tokens, which are hashes of the values computed with
// a data key. During a key rotation, the index holds a mixture: the tokens of each entity come from the
// key with which that entity was last written.
import { compareValues, mergeSorted, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { declaredFields, tokensAt, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import {
  valueOfPath,
  type IndexEntry,
  type IndexRange,
  type ScanRequest,
  type StoredRecord,
  type Transaction,
} from '@themisdb/storage';
import type { DocumentCipher } from './document-cipher.ts';
import { tokenRanges } from './encrypted-index.ts';
import { tokenKeysOf } from './keyrings.ts';

/**
 * Scans an index once for each encryption key, and merges the results. The first `equalCount` index
 * fields are fixed by equality conditions. The merged entries are ordered by the remaining fields,
 * because a query may rely on that order instead of sorting.
 */
export async function* scanUnderKeys(
  rangesByKey: readonly (readonly IndexRange[])[],
  scan: (tokenRange: IndexRange) => AsyncIterable<IndexEntry[]>,
  { equalCount, reverse, limit = Infinity }: ScanRequest & { readonly equalCount: number },
): AsyncGenerator<IndexEntry[], void> {
  async function* scanInOrder(ranges: readonly IndexRange[]): AsyncGenerator<IndexEntry[], void> {
    for (const tokenRange of ranges) yield* scan(tokenRange);
  }
  // Drop duplicate ranges. A search for null, for example, involves no encrypted value, so its range is
  // the same for every key.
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
 * Checks unique indexes during a key rotation. The store itself detects a duplicate only if both
 * entities use the newest key. This function looks for the same value under the older keys. Reading the
 * transaction's snapshot is enough, because no concurrent writer can add an entry under an older key.
 *
 * @throws UNIQUE_VIOLATION if another entity has the same value under an older key.
 */
export async function mustBeUniqueUnderOldKeys(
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
    // Skip the check if the write leaves the unique values unchanged, as re-encryption always does.
    if (old && compareValues(tuples, tuplesOf(collection, index, old)) === 0) continue;
    const ranges = tuples.flatMap((equal) =>
      tokenKeysOf(collection)
        .slice(0, -1)
        .flatMap((key) => tokenRanges(cipher, collection, index, { range: { equal }, key })),
    );
    for (const tokenRange of ranges)
      for await (const [holder] of transaction.reader(collection).scanIndex(index, tokenRange))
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
