import { isArray } from '@themisdb/base';
import { packedRowsOf } from '@themisdb/sql';
import type { Portal } from './portal.ts';

/**
 * Estimates the rows of an INSERT that carries them along: in a list of VALUES, or in arrays for `unnest`.
 * It returns 1 for any other statement.
 */
export function batchRowsOf({ statement, params }: Portal): number {
  const tree = statement.parsed?.tree;
  const source =
    tree !== undefined && 'InsertStmt' in tree ? tree.InsertStmt.selectStmt : undefined;
  if (source === undefined || !('SelectStmt' in source)) return 1;
  const { valuesLists } = source.SelectStmt;
  if (valuesLists !== undefined) return packedRowsOf(valuesLists)?.length ?? valuesLists.length;
  return params.reduce<number>(
    (most, param) => Math.max(most, isArray(param) ? param.length : 1),
    1,
  );
}
