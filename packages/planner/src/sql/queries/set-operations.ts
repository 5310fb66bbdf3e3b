import { commonType, sqlError, types, type pg } from '@themisdb/sql';
import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import { bindList } from '../expressions/bind-expression.ts';
import { coerce, unified } from '../expressions/coerce.ts';
import type { BindContext, BoundSelect, Scope } from '../context.ts';
import { Collector } from './grouping.ts';
import {
  aqlCall,
  arrayOf,
  binary,
  element,
  literal,
  span,
  typed,
  variable,
} from '../expressions/typed.ts';
import { mustHaveOneLength, outputsOf, rowOf, ValuesList } from './value-lists.ts';

export function bindValues(
  lists: readonly pg.Node[],
  scope: Scope,
  context: BindContext,
): BoundSelect {
  const list = new ValuesList(lists, { context, scope, clause: 'VALUES' });
  const given = list.rows.map((row, n) =>
    row.flatMap((node, i) => bindList([node], list.siteOf(n, i))),
  );
  mustHaveOneLength(given);
  const columns = given[0]!.map((_, i) =>
    unified(
      given.map((row) => row[i]!),
      'VALUES',
      context,
    ),
  );
  return list.select(
    given.map((_, n) => columns.map(({ values, typmod }) => ({ ...values[n]!, typmod }))),
  );
}

function operationName({ op }: pg.SelectStmt): string {
  return op!.replace('SETOP_', '');
}

export function mustMatch(left: BoundSelect, right: BoundSelect, name: string): void {
  if (left.outputs.length !== right.outputs.length)
    throw sqlError('42601', `each ${name} query must have the same number of columns`);
}

/** Returns the operands of a chain of equal unions, which need only one node. */
function operandsOf(select: pg.SelectStmt): pg.SelectStmt[] {
  const operands = [select.rarg!];
  const continues = (left: pg.SelectStmt): boolean =>
    select.op === 'SETOP_UNION' &&
    left.op === select.op &&
    left.all === select.all &&
    (left.sortClause ?? left.limitCount ?? left.limitOffset ?? left.withClause) === undefined;
  let left = select.larg!;
  for (; continues(left); left = left.larg!) operands.push(left.rarg!);
  return [left, ...operands.reverse()];
}

export function bindSetOperation(
  select: pg.SelectStmt,
  scope: Scope,
  context: BindContext,
): BoundSelect {
  const name = operationName(select);
  const operands = operandsOf(select).map((each) => context.binders.select(each, scope, context));
  for (const each of operands) mustMatch(operands[0]!, each, name);
  const columns = operands[0]!.outputs.map((_, i) => {
    const values = operands.map(({ outputs }) => outputs[i]!.value);
    // The type is chosen for one pair after another, so two literals at the start make it text.
    const first = commonType([values[0]!.type, values[1]!.type], name, values[1]!.location);
    return unified(values.with(0, coerce(values[0]!, first, context)), name, context);
  });
  const row = context.variable();
  // A condition on the stored form of a column can move into the operands, and use their indexes.
  const stored = columns.filter(({ values }) =>
    values.every(
      (each) =>
        each.stored !== undefined &&
        each.stored.comparableRoutine === values[0]!.stored?.comparableRoutine,
    ),
  );
  const bodies = operands.map(({ nodes }, n) => [
    ...nodes,
    context.return(
      rowOf(
        columns.map(({ values }) => values[n]!),
        ...stored.map(({ values }) => values[n]!.stored!.expression),
        ...(name === 'UNION' ? [] : [literal(n)]),
      ),
    ),
  ]);
  const nodes: PlanNode[] = [{ type: 'derived', id: context.id(), variable: row, bodies }];
  const like = operands[0]!.outputs.map((each, i) => ({
    ...each,
    value: { ...columns[i]!.values[0]!, typmod: columns[i]!.typmod },
  }));
  const all = outputsOf(row, like).map((output, i) => {
    const at = stored.indexOf(columns[i]!);
    if (at < 0) return output;
    const { comparableRoutine } = like[i]!.value.stored!;
    return {
      ...output,
      value: {
        ...output.value,
        stored: { comparableRoutine, expression: element(variable(row), columns.length + at) },
      },
    };
  });
  if (name === 'UNION' && select.all === true) return { nodes, outputs: all, isRowByRow: true };
  const collector = new Collector(context);
  const outputs = all.map((each) => ({ ...each, value: collector.groupBy(each.value) }));
  if (all.length === 0) collector.groupBy(typed(literal(0), types.int4));
  nodes.push(collector.node());
  if (name !== 'UNION') {
    const right = collector.aggregate('SUM', element(variable(row), all.length + stored.length));
    const left = binary('-', collector.aggregate('COUNT', literal(1)), right);
    nodes.push(...keptCopies(name, select.all === true, left, right, context));
  }
  return { nodes, outputs, isRowByRow: false };
}

/** The nodes that emit a row as often as INTERSECT or EXCEPT keeps it, given its count on each side. */
function keptCopies(
  name: string,
  isAll: boolean,
  left: Expression,
  right: Expression,
  context: BindContext,
): PlanNode[] {
  if (name === 'EXCEPT' && !isAll) return [context.filter(binary('==', right, literal(0)))];
  const copies =
    name === 'EXCEPT' ? binary('-', left, right) : aqlCall('MIN', arrayOf([left, right]));
  const nodes = [context.filter(binary('>', copies, literal(0)))];
  const list: Expression = { type: 'Range', span, from: literal(1), to: copies };
  return isAll
    ? [...nodes, { type: 'enumerate', id: context.id(), variable: context.variable(), list }]
    : nodes;
}
