import type { ValueObject } from '@themisdb/base';
import type { Urn } from '@themisdb/protocol';
import type { CollectionSpec } from '@themisdb/storage';

/**
 * The collection that a URN and its first document imply, or undefined if they do not say enough. A
 * relational collection gets no columns, because one row does not tell their types.
 */
export function impliedCollection(
  { model, collection: name }: Urn,
  { _from, _to, embedding }: ValueObject,
): CollectionSpec | undefined {
  switch (model) {
    case 'document':
    case 'relational':
      return { name, model };
    case 'graph':
      return { name, model, type: _from === undefined && _to === undefined ? 'document' : 'edge' };
    case 'vector':
      return Array.isArray(embedding) && embedding.every((each) => typeof each === 'number')
        ? { name, model, vector: { dimension: embedding.length } }
        : undefined;
    case 'timeseries':
      return undefined;
  }
}
