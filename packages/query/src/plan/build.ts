import type { CollectionInfo } from '@themisdb/storage';
import type { Reference, Span } from './expression.ts';
import type { PointsAccess, ScanNode } from './node.ts';

const allPoints: PointsAccess = {
  type: 'points',
  series: { type: 'full' },
  seriesFilters: [],
  times: [],
  ends: undefined,
};

/** A full scan that reads whole documents: the starting point for optimization. */
export function scanAll(id: number, variable: string, collection: CollectionInfo): ScanNode {
  return {
    type: 'scan',
    id,
    variable,
    collection,
    access: collection.model === 'timeseries' ? allPoints : { type: 'full' },
    filters: [],
    covered: [],
    output: { document: 'early', projections: [] },
    limit: undefined,
    hint: undefined,
  };
}

export function reference(name: string, span: Span): Reference {
  return { type: 'Reference', span, name };
}
