import type { KvEngine, KvSnapshot } from '@themisdb/kv';
import { formatUrn } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { Change, ChangesRequest } from '../contract/store.ts';
import type { ChangeRecord } from '../format/change-codec.ts';
import { isTombstone, timestampOf } from '../format/envelope.ts';
import { CommittedRecord } from '../format/record.ts';
import type { ShardState } from '../mvcc/shard-state.ts';

/** A change that matches a request's filter. */
export interface FoundChange {
  readonly change: Change;
  /** The collection from which to read the changed document; undefined if there is no document. */
  readonly collection: CollectionInfo | undefined;
}

/** Converts a change record to its public form. Returns undefined if the request filters it out. */
export function findChange(
  catalog: CatalogView,
  request: Pick<ChangesRequest, 'namespace' | 'collection'>,
  { operation, collectionId, uuid, previousVersion }: ChangeRecord,
  at: Pick<Change, 'token' | 'timestamp'>,
): FoundChange | undefined {
  const info = catalog.entry(collectionId)?.info;
  if (info === undefined) return undefined;
  const { namespace, name, model } = info;
  if (request.namespace !== undefined && request.namespace !== namespace) return undefined;
  if (request.collection !== undefined && request.collection !== name) return undefined;
  const shared = { ...at, operation, namespace, collection: name };
  if (uuid === undefined) return { change: shared, collection: undefined };
  const urn = formatUrn({ model, namespace, collection: name, uuid });
  const change = { ...shared, uuid, urn, previousVersion };
  return { change, collection: operation === 'remove' ? undefined : info };
}

/** Adds to each change the document version that it wrote, from the current records or from history. */
export async function withDocuments(
  { engine, keys }: Pick<ShardState, 'keys'> & { readonly engine: Pick<KvEngine, 'multiGet'> },
  snapshot: KvSnapshot,
  found: readonly FoundChange[],
): Promise<Change[]> {
  const wanted = found.flatMap(({ change, collection }, i) => {
    if (collection === undefined) return [];
    const uuid = change.uuid!;
    const key = keys.record(collection.id, tokenOf(collection, uuid), uuid);
    return [{ i, collection, key, version: change.timestamp }];
  });
  const changes = found.map(({ change }) => change);
  const put = ({ i, collection, key }: (typeof wanted)[number], value: Uint8Array): void => {
    const document = new CommittedRecord(collection, key, value).document();
    changes[i] = { ...changes[i]!, document };
  };
  const current = await engine.multiGet(
    wanted.map(({ key }) => key),
    { snapshot },
  );
  const superseded = wanted.filter((each, at) => {
    const value = current[at];
    if (value === undefined || timestampOf(value) !== each.version) return true;
    put(each, value);
    return false;
  });
  if (superseded.length === 0) return changes;
  const old = await engine.multiGet(
    superseded.map(({ key, version }) => keys.history(key, version)),
    { snapshot },
  );
  superseded.forEach((each, at) => {
    const value = old[at];
    if (value !== undefined && !isTombstone(value)) put(each, value);
  });
  return changes;
}
