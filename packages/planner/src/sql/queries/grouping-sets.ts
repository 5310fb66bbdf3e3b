// Expands ROLLUP, CUBE and GROUPING SETS to the list of their sets.

import { sqlError, type pg } from '@themisdb/sql';

type Sets = readonly (readonly pg.Node[])[];

const setsMax = 4096;
const cubeItemsMax = 12;

/** Returns the grouping sets of a GROUP BY clause. A plain clause has one. */
export function groupingSetsOf(items: readonly pg.Node[] = []): Sets {
  return product(items.map(setsOf));
}

function product(factors: readonly Sets[]): Sets {
  return factors.reduce(
    (left, right) => {
      if (left.length * right.length > setsMax)
        throw sqlError('54001', `too many grouping sets present (maximum ${setsMax})`);
      return left.flatMap((a) => right.map((b) => [...a, ...b]));
    },
    [[]],
  );
}

function flattened(item: pg.Node): pg.Node[] {
  const isList = 'RowExpr' in item && item.RowExpr.row_format === 'COERCE_IMPLICIT_CAST';
  return isList ? item.RowExpr.args!.flatMap(flattened) : [item];
}

function setsOf(item: pg.Node): Sets {
  if (!('GroupingSet' in item)) return [flattened(item)];
  const { kind, content = [], location } = item.GroupingSet;
  if (kind === 'GROUPING_SET_SETS') return content.flatMap(setsOf);
  const parts = content.map(flattened);
  if (kind !== 'GROUPING_SET_CUBE')
    return [...parts.map((_, i) => parts.slice(0, parts.length - i).flat()), []];
  if (parts.length > cubeItemsMax)
    throw sqlError('54011', `CUBE is limited to ${cubeItemsMax} elements`, { location });
  return product(parts.map((part) => [part, []]));
}
