// How a change of a collection affects its encrypted attributes.
import {
  brokenBy,
  dependentsOf,
  encryptionOf,
  shownNameOf,
  sqlKindOf,
  type Catalog,
  type CollectionInfo,
  type CollectionSpec,
  type Dependent,
  type EncryptionSpec,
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
  const { columns = [] } = spec;
  const readers =
    old.columns === undefined
      ? dependentsOf(old, whole)
      : brokenBy(
          old,
          { columns, nameAfter: (name) => (isNew(name) ? undefined : kept.get(name)) },
          whole,
        );
  const policy = readers.find(({ part }) => part.kind === 'policy');
  if (policy !== undefined)
    refuse(
      `a policy of ${shownDependent(policy.entry, visible)} may read the plaintext; drop it first`,
    );
  const copy = findCopy(readers, whole);
  if (copy !== undefined)
    refuse(
      `${shownDependent(copy, visible)} may hold the plaintext; drop it, and create it again afterwards`,
    );
}

/** Finds a materialized view among dependents, or among theirs. */
function findCopy(dependents: readonly Dependent[], catalog: Catalog): CollectionInfo | undefined {
  const entries = new Set(dependents.map(({ entry }) => entry));
  for (const entry of entries) {
    const kind = sqlKindOf(entry);
    if (kind === 'materialized view') return entry;
    if (kind !== 'table') for (const each of dependentsOf(entry, catalog)) entries.add(each.entry);
  }
  return undefined;
}
