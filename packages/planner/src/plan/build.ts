import type { CollectionInfo } from '@themisdb/catalog';
import type { Binary, Expression, Reference, Span } from './expression.ts';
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

export function binary(
  operator: Binary['operator'],
  left: Expression,
  right: Expression,
): Expression {
  return { type: 'Binary', span: left.span, operator, left, right };
}

export function isNotNull(value: Expression): Expression {
  return binary('!=', value, { type: 'Null', span: value.span });
}

/** The attribute of `object` that `steps` lead to. */
export function attribute(object: Expression, steps: readonly string[]): Expression {
  const { span } = object;
  return steps.reduce(
    (part, name): Expression => ({ type: 'Member', span, object: part, name }),
    object,
  );
}
