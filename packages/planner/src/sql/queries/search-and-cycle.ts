/** The columns that SEARCH and CYCLE add to a recursive query. */
import { arrayTypeOf, recordType, sqlError, types, type pg } from '@themisdb/sql';
import { callFunction } from '../expressions/bind-call.ts';
import { unified } from '../expressions/coerce.ts';
import { bind, type BoundSelect, type Site } from '../context.ts';
import { applyOperator } from '../expressions/operators.ts';
import { namesOf, walk } from '../tree.ts';
import {
  arrayOf,
  constant,
  element,
  form,
  isNull,
  typed,
  type Typed,
} from '../expressions/typed.ts';

type Outputs = BoundSelect['outputs'];

export function addedNames({
  search_clause: search,
  cycle_clause: cycle,
}: pg.CommonTableExpr): string[] {
  return [search?.search_seq_column, cycle?.cycle_mark_column, cycle?.cycle_path_column].filter(
    (name) => name !== undefined,
  );
}

/** Makes the recursive term pass on the added columns of its input row, and stop at a row that closes a cycle. */
export function passingOn(cte: pg.CommonTableExpr, term: pg.SelectStmt): pg.SelectStmt {
  let alias: string | undefined;
  walk(term.fromClause, (node) => {
    if ('RangeVar' in node && node.RangeVar.relname === cte.ctename)
      alias = node.RangeVar.alias?.aliasname ?? cte.ctename;
    return !('RangeSubselect' in node);
  });
  if (alias === undefined)
    throw sqlError(
      '0A000',
      `with a SEARCH or CYCLE clause, the recursive reference to WITH query "${cte.ctename}" must be at the top level of its right-hand SELECT`,
    );
  const column = (name: string): pg.Node => ({
    ColumnRef: { fields: [alias!, name].map((sval) => ({ String: { sval } })) },
  });
  const added = addedNames(cte).map((name) => ({ ResTarget: { val: column(name) } }));
  const result = { ...term, targetList: [...(term.targetList ?? []), ...added] };
  if (cte.cycle_clause === undefined) return result;
  const { cycle_mark_column: mark, cycle_mark_value: rexpr } = cte.cycle_clause;
  const isOpen: pg.Node = {
    A_Expr: {
      kind: 'AEXPR_OP',
      name: [{ String: { sval: '<>' } }],
      lexpr: column(mark!),
      rexpr: rexpr!,
    },
  };
  const args = term.whereClause === undefined ? [isOpen] : [term.whereClause, isOpen];
  return { ...result, whereClause: { BoolExpr: { boolop: 'AND_EXPR', args } } };
}

function recordOf(values: readonly Typed[]): Typed {
  const type = recordType(values.map((value, i) => ({ name: `f${i + 1}`, type: value.type })));
  return typed(arrayOf(values.map(({ expression }) => expression)), type, values);
}

/** Appends the added columns to a row. `previous` has their values in its input row, and is empty for a first row. */
export function withAddedColumns(
  cte: pg.CommonTableExpr,
  outputs: Outputs,
  previous: Outputs,
  site: Site,
): Outputs {
  const { search_clause: search, cycle_clause: cycle, location } = cte;
  const { context } = site;
  const names = addedNames(cte);
  const taken = names.find(
    (name, i) => names.indexOf(name) < i || outputs.some((each) => each.name === name),
  );
  if (taken !== undefined)
    throw sqlError(
      '42601',
      `column name "${taken}" is already used in WITH query "${cte.ctename}"`,
      { location },
    );
  const listed = (list: readonly pg.Node[] | undefined): Typed[] =>
    namesOf(list).map((name, i, all) => {
      if (all.indexOf(name) < i)
        throw sqlError('42701', `column "${name}" specified more than once`, { location });
      const found = outputs.find((each) => each.name === name);
      if (found !== undefined) return found.value;
      throw sqlError('42601', `column "${name}" not in WITH query column list`, { location });
    });
  const extended = (path: Typed | undefined, row: Typed): Typed =>
    path === undefined
      ? typed(arrayOf([row.expression]), arrayTypeOf(row.type), [row])
      : callFunction('array_append', [path, row], site);
  const values: Typed[] = [];
  if (search?.search_breadth_first === true) {
    const before = previous[0]?.value;
    const depth =
      before &&
      applyOperator(
        '+',
        typed(element(before.expression, 0), types.int8, [before]),
        constant(1, types.int8),
        context,
      );
    values.push(recordOf([depth ?? constant(0, types.int8), ...listed(search.search_col_list)]));
  } else if (search !== undefined)
    values.push(extended(previous[0]?.value, recordOf(listed(search.search_col_list))));
  if (cycle !== undefined) {
    const [path, row] = [previous.at(-1)?.value, recordOf(listed(cycle.cycle_col_list))];
    const marks = [cycle.cycle_mark_value!, cycle.cycle_mark_default!].map((node) =>
      bind(node, site),
    );
    const {
      type,
      values: [closed, open],
    } = unified(marks, 'CYCLE', context);
    const position = path && callFunction('array_position', [path, row], site);
    const mark =
      position &&
      typed(
        form('case', [isNull(position.expression), open!.expression, closed!.expression]),
        type,
        [position],
      );
    values.push(mark ?? open!, extended(path, row));
  }
  return [...outputs, ...values.map((value, i) => ({ name: names[i]!, value }))];
}
