// ON CONFLICT on a time series, whose only key is the time and the tags of a point.
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { Expression } from '../../plan/expression.ts';
import { namesOf, nodeAs, nodesAs } from '../tree.ts';
import type { Target } from './write-target.ts';

export function bindPointConflict(
  clause: pg.OnConflictClause,
  document: Expression,
  target: Target,
): ReturnType<Target['write']> {
  const { action, infer } = clause;
  const key = nodesAs(infer?.indexElems, 'IndexElem').map(({ name }) => name ?? '');
  if (infer !== undefined && (key.sort().join() !== 'tags,time' || infer.whereClause))
    throw sqlError(
      '42P10',
      'there is no unique or exclusion constraint matching the ON CONFLICT specification',
      { hint: 'The key of a time series is (time, tags).' },
    );
  const isReplacing = action === 'ONCONFLICT_UPDATE';
  if (isReplacing && !onlyReplacesValue(clause))
    throw unsupported(
      'this DO UPDATE on a time series',
      'Write DO UPDATE SET value = excluded.value, without WHERE.',
    );
  const node = target.write('insert', undefined, document);
  return {
    ...node,
    options: { ...node.options, existingPoints: isReplacing ? 'replace' : 'skip' },
  };
}

function onlyReplacesValue({ targetList, whereClause }: pg.OnConflictClause): boolean {
  const [item, other] = nodesAs(targetList, 'ResTarget');
  return (
    item?.name === 'value' &&
    (item.indirection ?? other ?? whereClause) === undefined &&
    namesOf(nodeAs(item.val, 'ColumnRef')?.fields).join('.') === 'excluded.value'
  );
}
