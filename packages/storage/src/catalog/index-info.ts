import type { IndexInfo } from '../contract/catalog.ts';
import type { IndexDefinition } from '../contract/index-kind.ts';
import { parseAttributePath } from './attribute-path.ts';
import { isPersistent } from './persistent-index.ts';
import { determinesPrefix, type ShardKeySpec } from './shard-key.ts';

/** Builds the catalog description of an index from its definition, parsing the attribute paths. */
export function indexInfo(
  identity: Pick<IndexInfo, 'id' | 'claimsId' | 'collectionId' | 'name' | 'type' | 'state'>,
  { fields, unique, sparse, deduplicate, storedValues, params }: IndexDefinition,
  collection: ShardKeySpec,
): IndexInfo {
  const routingField = isPersistent(identity)
    ? fields.findIndex((field) => determinesPrefix(collection, field))
    : -1;
  return {
    ...(routingField >= 0 && { routingField }),
    ...identity,
    fields,
    unique,
    sparse,
    deduplicate,
    storedValues,
    params,
    paths: fields.map(parseAttributePath),
    storedPaths: storedValues.map(parseAttributePath),
  };
}
