import type { IndexInfo } from '../contract/catalog.ts';
import type { IndexDefinition } from '../contract/index-kind.ts';
import { parseAttributePath } from './attribute-path.ts';

/** Builds the catalog description of an index from its definition, parsing the attribute paths. */
export function indexInfo(
  identity: Pick<IndexInfo, 'id' | 'claimsId' | 'collectionId' | 'name' | 'type' | 'state'>,
  { fields, unique, sparse, deduplicate, storedValues, params }: IndexDefinition,
): IndexInfo {
  return {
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
