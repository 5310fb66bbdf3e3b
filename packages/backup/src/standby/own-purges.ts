// A standby purges the plaintext of newly encrypted values from its own files, independently of the primary. See `Keyring.needsPurge`.
import {
  columnIdsOf,
  isDeepEqual,
  storesRows,
  type CollectionInfo,
  type Keyring,
} from '@themisdb/catalog';
import { specOf } from '@themisdb/database';
import { systemNamespace } from '@themisdb/protocol';
import type { BackedUpCollection, BackupHead } from '../format/format.ts';

type Spec = BackedUpCollection['spec'];

/** The primary's mark concerns only its own files. */
export function withoutPurge(spec: Spec): Spec {
  const { encryption } = spec;
  if (encryption?.keyring === undefined) return spec;
  const { needsPurge: _, ...keyring } = encryption.keyring;
  return { ...spec, encryption: { ...encryption, keyring } };
}

/**
 * Encryption replaces a collection by a rewritten copy. Returns the definition with which the original, which is about to be dropped,
 * asks for a purge, even if the primary has dropped the column or the copy since.
 *
 * @param hasMissedChanges Whether `head` may lack schema changes. Any column that is gone may then have been encrypted first.
 */
export function markedForPurge(
  original: CollectionInfo,
  head: BackupHead,
  hasMissedChanges: boolean,
): Spec | undefined {
  if (!storesRows(original) || original.namespace === systemNamespace) return undefined;
  const { fields = {}, keyring: own } = original.encryption ?? {};
  const isSuccessor = ({ namespace, spec, isHidden }: BackedUpCollection): boolean =>
    namespace === original.namespace && spec.oid === original.oid && isHidden !== true;
  const isEncryptedOtherwise = [...(head.schemaChanges ?? []), head]
    .flatMap(({ collections = [] }) => collections.filter(isSuccessor))
    .some(
      ({ spec: { encryption } }) =>
        encryption?.keyring !== undefined && !isDeepEqual(encryption.fields, fields),
    );
  const isInDoubt = hasMissedChanges && !keepsColumns(original, head.collections.find(isSuccessor));
  if (!isEncryptedOtherwise && !isInDoubt) return undefined;
  const keyring = { ...(own ?? emptyKeyring(original)), needsPurge: true } as const;
  return { ...specOf(original), encryption: { ...original.encryption, fields, keyring } };
}

function keepsColumns(
  original: CollectionInfo,
  successor: BackedUpCollection | undefined,
): boolean {
  if (successor === undefined) return false;
  const kept = new Set(columnIdsOf(successor.layout).values());
  return [...columnIdsOf(original.layout).values()].every((id) => kept.has(id));
}

/** A keyring that only carries the mark. */
function emptyKeyring({ id }: CollectionInfo): Keyring {
  return { id: `plaintext-${id}`, wrapped: '', version: 0, state: 'destroyed' };
}
