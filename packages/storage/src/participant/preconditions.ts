import { themisError, retryError } from '@themisdb/protocol';
import { giveSameRows, ringRangesOf, catalogShardId, type TokenRange } from '@themisdb/sharding';
import { liesWithNamespace } from '@themisdb/catalog';
import type { CatalogView } from '../catalog/catalog.ts';
import {
  catalogAfter,
  decodeStep,
  entriesOfStep,
  type SchemaStep,
} from '../catalog/schema-step.ts';
import { idempotencyToken } from '../changes/idempotency-records.ts';
import type { OwnedRanges } from '../contract/shard.ts';
import { ownerOf, space, spaceOf, keyBytes } from '../format/keys.ts';
import { coversRanges, hasToken, isWholeRing } from '../format/owned-ranges.ts';
import { keyTokensOf } from '../format/ring-keys.ts';
import type { ParticipantContext } from './context.ts';
import type { SchemaVersions } from './shard.ts';
import type { ShardWriteSet } from './write-set.ts';
import { homeOfKey, ringTokenOfKey } from '../catalog/key-placement.ts';

// The checks that every read and every write set must pass: the shard owns the data, and the caller
// planned with the current definitions.

/** Returns the ring ranges that the shard owns according to `catalog`. */
export function ownedIn(
  { initialRanges }: Pick<ParticipantContext, 'initialRanges'>,
  catalog: CatalogView,
): OwnedRanges {
  return catalog.owned ?? initialRanges;
}

/** A shard's ring ranges, and the definitions by which it and its caller place keys in them. */
export interface KeyOwner {
  readonly owned: OwnedRanges;
  readonly catalog: CatalogView;
  readonly schema: SchemaVersions;
}

/** @throws WRITE_CONFLICT unless the shard owns the ring token of `key`, if the key has one. */
export function mustOwnKey(owner: KeyOwner, key: Uint8Array): void {
  const token = ringTokenOfKey(owner.catalog, key);
  if (token !== undefined && !hasToken(owner.owned, token)) refuseKey(owner, key);
}

/** Accepts only the key of a table or index that the caller has not committed, which no shard has data of. */
function refuseKey({ owned, catalog, schema }: KeyOwner, key: Uint8Array): void {
  const where = spaceOf(key);
  if (where !== space.dedup && catalog.collectionOf(key) === undefined) {
    const isUnknown = (id: number): boolean => catalog.entry(id) === undefined;
    const isCommitted =
      where === space.index || where === space.placed
        ? [...schema.keys()].some(isUnknown)
        : ownerOf(key) === noCollection || schema.has(ownerOf(key));
    if (!isCommitted) return;
  }
  // The caller may have chosen this shard by an earlier home of the table.
  if (owned.length > 0) mustMatchSchema(catalog, schema);
  throw moved();
}

/** The id in a key that only stands for its ring token. */
export const noCollection = 0;

/** @throws WRITE_CONFLICT unless the shard owns all of `ranges`. */
export function mustOwnRanges(owned: OwnedRanges, ranges: readonly TokenRange[]): void {
  if (!coversRanges(owned, ranges)) throw moved();
}

/** @throws WRITE_CONFLICT unless the shard owns everything that the write set reads or writes. */
export function mustOwnWriteSet(
  owned: OwnedRanges,
  before: CatalogView,
  writeSet: ShardWriteSet,
): void {
  if (isWholeRing(owned) || writeSet.transfer !== undefined) return;
  const { records, entries, points, idempotencyRecords, reads, schema, schemaStep } = writeSet;
  const step = schemaStep && decodeStep(schemaStep);
  const catalog = step === undefined ? before : catalogAfter(before, step);
  if (step !== undefined && owned.length > 0) mustMatchSchema(before, schema);
  // The step gives its collections other versions than the caller has used.
  const versions = step && [...schema].filter(([id]) => catalog.entry(id) === undefined);
  const owner = { owned, catalog, schema: versions === undefined ? schema : new Map(versions) };
  for (const { key } of records) mustOwnKey(owner, key);
  for (const { key } of entries) mustOwnKey(owner, key);
  for (const { recordKey } of points) mustOwnKey(owner, recordKey);
  for (const [key] of idempotencyRecords)
    if (!hasToken(owned, idempotencyToken(key))) throw moved();
  for (const text of reads?.keys ?? []) mustOwnKey(owner, keyBytes(text));
  for (const { gte, lt } of reads?.ranges ?? []) {
    const from = keyBytes(gte);
    const tokens = keyTokensOf(from, keyBytes(lt));
    if (
      tokens !== undefined &&
      !coversRanges(owned, ringRangesOf(homeOfKey(catalog, from), tokens))
    )
      refuseKey(owner, from);
  }
  mustOwnRanges(owned, writeSet.ringRanges);
}

/** @throws MOVE_REFUSED if a step gives a table a home in which this shard would own other rows of it. */
export function mustKeepRows(owned: OwnedRanges, catalog: CatalogView, step: SchemaStep): void {
  for (const { info } of entriesOfStep(step)) {
    const known = catalog.entry(info.id)?.info;
    if (known === undefined || known.home === info.home) continue;
    if (!giveSameRows(known.home, info.home, owned))
      throw themisError('MOVE_REFUSED', {
        message: `the rows of "${info.name}" have not arrived at their shards yet`,
      });
  }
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
  if (step.type === 'colocated')
    return [...step.colocated.keys()].every(
      (namespace) =>
        catalog.isColocated(namespace) || catalog.collections(namespace).every(liesWithNamespace),
    );
  const entries = entriesOfStep(step);
  return entries.every(({ info, isDropped }) => {
    const { id, namespace, name, schemaVersion, colocatedIn, state } = info;
    const known = catalog.entry(id)?.info;
    const rival = isDropped || state === 'hidden' ? undefined : catalog.find(namespace, name);
    const isTaken = rival !== undefined && !entries.some((each) => each.info.id === rival.id);
    const isOvertaken =
      known === undefined
        ? catalog.forgotten.has(id) ||
          (catalog.isColocated(namespace) ? !liesWithNamespace(info) : colocatedIn !== undefined)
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
