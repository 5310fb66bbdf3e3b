// How a change of a collection affects its encrypted attributes.
import {
  allDependentsOf,
  type Catalog,
  type CollectionInfo,
  type CollectionSpec,
  encryptionOf,
  type EncryptionSpec,
  parentOf,
  shownNameOf,
  sqlKindOf,
} from '@themisdb/catalog';
import { otherAttributes, themisError } from '@themisdb/protocol';
import { columnPairsOf, referencesTo } from '@themisdb/storage';
import { shownDependent } from './dependents.ts';

export function encryptionAfter(
  old: EncryptionSpec,
  isDropped: (column: string) => boolean,
  renamed: (column: string) => string,
): EncryptionSpec | undefined {
  const fields = Object.entries(old.fields).filter(
    ([name]) => name === otherAttributes || !isDropped(name),
  );
  if (fields.length === 0) return undefined;
  return {
    ...old,
    fields: Object.fromEntries(fields.map(([name, searches]) => [renamed(name), searches])),
  };
}

/** Adds fields to those that the server encrypts. No change decrypts a field by leaving it out. @throws INVALID_FIELD */
export function withEncrypted(
  old: EncryptionSpec | undefined,
  added: Pick<EncryptionSpec, 'fields' | 'keys'> | undefined,
): EncryptionSpec | undefined {
  if (added === undefined) return old;
  if (added.keys === 'client' || old?.keys === 'client')
    throw themisError('INVALID_FIELD', {
      message:
        'the server cannot change what clients encrypt; copy the entities through a client that has the keys',
    });
  return { ...old, fields: { ...old?.fields, ...added.fields } };
}

/**
 * Refuses to encrypt attributes that another object needs, or has copied, in plaintext.
 * @param kept See `ChangePlan`.
 * @throws COLLECTION_IN_USE
 */
export function mustAllowEncryption(
  old: CollectionInfo,
  spec: CollectionSpec,
  kept: ReadonlyMap<string, string>,
  { whole, visible }: { readonly whole: Catalog; readonly visible: Catalog },
): void {
  const refuse = (reason: string): never => {
    throw themisError('COLLECTION_IN_USE', {
      message: `${shownNameOf(old)} cannot be encrypted in this way, because ${reason}`,
      details: { namespace: old.namespace, collection: old.name },
    });
  };
  const isNew = (name: string): boolean =>
    encryptionOf(old, name) === undefined &&
    encryptionOf(spec, kept.get(name) ?? name) !== undefined;
  if ((spec.sql?.triggers?.length ?? 0) > 0)
    refuse('a table with triggers cannot have encrypted columns');
  for (const { from, key } of referencesTo(whole, old))
    if (columnPairsOf(key).some(({ references }) => isNew(references)))
      refuse(`a foreign key of ${shownDependent(from, visible)} refers to the column`);
  // SQL examines the policies of its tables itself.
  if (
    (spec.sql === undefined || old.columns === undefined) &&
    (old.access?.policies?.length ?? 0) > 0
  )
    refuse(
      'one of its policies may read the plaintext; drop them, and create them again afterwards',
    );
  const copy = findCopy(old, whole);
  if (copy !== undefined)
    refuse(
      `${shownDependent(copy, visible)} may hold the plaintext; drop it, and create it again afterwards`,
    );
}

/** Finds a materialized view that may read a table, or has read it: directly, through its ancestors or views, or through any function. */
function findCopy(table: CollectionInfo, catalog: Catalog): CollectionInfo | undefined {
  const all = catalog.collections(table.namespace);
  const sources = all.filter(({ sql }) => sql?.routine !== undefined);
  for (let each: CollectionInfo | undefined = table; each; each = parentOf(each, catalog))
    sources.push(each);
  const oids = new Set(sources.map(({ oid }) => oid));
  return (
    allDependentsOf(sources, catalog).find((each) => sqlKindOf(each) === 'materialized view') ??
    all.find(({ sql }) => sql?.view?.sources?.some((oid) => oids.has(oid)))
  );
}
