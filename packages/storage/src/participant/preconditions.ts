import { retryError } from '@themisdb/protocol';
import { catalogShardId, type TokenRange } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import { entriesOfStep, type SchemaStep } from '../catalog/schema-step.ts';
import { idempotencyToken } from '../changes/idempotency-records.ts';
import type { OwnedRanges } from '../contract/shard.ts';
import { keyBytes } from '../format/keys.ts';
import { coversRanges, hasToken, isWholeRing } from '../format/owned-ranges.ts';
import { ringRangeOf, tokenOfKey } from '../format/ring-keys.ts';
import { tokenOfRow } from '../commit/packed-rows.ts';
import type { ParticipantContext } from './context.ts';
import type { SchemaVersions } from './shard.ts';
import type { ShardWriteSet } from './write-set.ts';

// The checks that every read and every write set must pass: the shard owns the data, and the caller
// planned with the current definitions.

/** Returns the ring ranges that the shard owns according to `catalog`. */
export function ownedIn(
  { initialRanges }: Pick<ParticipantContext, 'initialRanges'>,
  catalog: CatalogView,
): OwnedRanges {
  return catalog.owned ?? initialRanges;
}

/** @throws WRITE_CONFLICT unless the shard owns the ring token of `key`, if the key has one. */
export function mustOwnKey(owned: OwnedRanges, key: Uint8Array): void {
  const token = tokenOfKey(key);
  if (token !== undefined && !hasToken(owned, token)) throw moved();
}

/** @throws WRITE_CONFLICT unless the shard owns all of `ranges`. */
export function mustOwnRanges(owned: OwnedRanges, ranges: readonly TokenRange[]): void {
  if (!coversRanges(owned, ranges)) throw moved();
}

/** @throws WRITE_CONFLICT unless the shard owns everything that the write set reads or writes. */
export function mustOwnWriteSet(owned: OwnedRanges, writeSet: ShardWriteSet): void {
  if (isWholeRing(owned) || writeSet.transfer !== undefined) return;
  const { records, entries, points, idempotencyRecords, reads, ringRanges, rows } = writeSet;
  if (rows?.accepted.some((row) => !hasToken(owned, tokenOfRow(rows.keys, row)))) throw moved();
  for (const { key } of records) mustOwnKey(owned, key);
  for (const { key } of entries) mustOwnKey(owned, key);
  for (const { recordKey } of points) mustOwnKey(owned, recordKey);
  for (const [key] of idempotencyRecords)
    if (!hasToken(owned, idempotencyToken(key))) throw moved();
  for (const text of reads?.keys ?? []) mustOwnKey(owned, keyBytes(text));
  const read = reads?.ranges.flatMap(
    ({ gte, lt }) => ringRangeOf(keyBytes(gte), keyBytes(lt)) ?? [],
  );
  mustOwnRanges(owned, [...ringRanges, ...(read ?? [])]);
}

/**
 * Checks that the caller used the same versions of the collection definitions as this shard has. A shard that
 * owns data has either the current definition of a collection or none at all. If it has none, the collection
 * is at version 1 and is empty on this shard, or has been dropped and forgotten.
 *
 * @throws WRITE_CONFLICT if a definition differs from the version in `schema`.
 */
export function mustMatchSchema(catalog: CatalogView, schema: SchemaVersions): void {
  for (const id of schema.keys())
    if (!hasVersion(catalog, id, schema.get(id)!))
      throw schemaChanged(catalog.entry(id)?.info.name);
}

export function matchesSchema(catalog: CatalogView, schema: SchemaVersions): boolean {
  for (const id of schema.keys()) if (!hasVersion(catalog, id, schema.get(id)!)) return false;
  return true;
}

function hasVersion(catalog: CatalogView, id: number, version: number): boolean {
  const entry = catalog.entry(id);
  return entry === undefined
    ? version === 1 && !catalog.forgotten.has(id)
    : entry.info.schemaVersion === version && !entry.isDropped;
}

/**
 * Whether no other schema change has overtaken a step, which is possible because transactions commit theirs
 * from any node. Only shard 1 has all definitions.
 */
export function followsCatalog(catalog: CatalogView, step: SchemaStep, shard = 1): boolean {
  const entries = entriesOfStep(step);
  return entries.every(({ info, isDropped }) => {
    const { id, namespace, name, schemaVersion, colocatedIn, state } = info;
    const known = catalog.entry(id)?.info;
    const rival = isDropped || state === 'hidden' ? undefined : catalog.find(namespace, name);
    const isTaken = rival !== undefined && !entries.some((each) => each.info.id === rival.id);
    const isOvertaken =
      known === undefined
        ? catalog.forgotten.has(id) ||
          catalog.isColocated(namespace) !== (colocatedIn !== undefined)
        : known.schemaVersion >= schemaVersion;
    return !isTaken && (shard !== catalogShardId || !isOvertaken);
  });
}

export function schemaChanged(collection?: string): Error {
  const which = collection === undefined ? 'a collection' : `collection "${collection}"`;
  return retryError(
    'stale catalog',
    `the definition of ${which} was changed during the transaction; run it again`,
  );
}

export function moved(): Error {
  return retryError(
    'stale map',
    'data that the transaction uses has moved to another shard; run it again',
  );
}
