import type { ValueObject } from '@themisdb/base';
import type { Urn } from '@themisdb/protocol';
import type { CollectionSpec } from '@themisdb/catalog';

/**
 * Infers a collection's declaration from a URN and the first document written to it. Returns undefined
 * if they are not sufficient. A relational collection gets no columns, because one row does not
 * determine their types.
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
