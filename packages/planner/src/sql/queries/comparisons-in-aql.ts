// GraphQL compiles to AQL, but compares the columns of tables as SQL does. Its queries contain these calls, which SQL's
// binder turns into the expressions that SQL would use, so the same indexes serve them. A column is written as
// `[row, "table", "attribute"]`.
//
//   SQL::IS(truth, column, "operator", @operand)   whether the comparison is true, or false; neither holds for null
//   SQL::REFERENCES(column, column)                whether a foreign key equals the key that it references
//   SQL::SORT_KEY(column)
//   SQL::STORED(column)                            the stored value, which AQL does not decode
//
// The operands are trusted to be values of the column's type, so clients cannot use the calls.

import { literalValue } from '@themisdb/expression';
import { types } from '@themisdb/sql';
import type { BindInput } from '../../aql/bind-context.ts';
import type { Expression } from '../../plan/expression.ts';
import { readAttribute, tableColumns } from '../collection-table.ts';
import type { BindContext, Site } from '../context.ts';
import { tryCoerce } from '../expressions/coerce.ts';
import { applyOperator, compare, isInArray, ownKey, quantified } from '../expressions/operators.ts';
import { form, member, truthOf, typed, type Typed } from '../expressions/typed.ts';
import { Scope } from '../scope.ts';
import { ViewContext } from './view-in-aql.ts';

export const bindSqlComparison: BindInput['bindComparison'] = (call, bind, host) => {
  if (!call.name.startsWith('SQL::')) return undefined;
  const context = new ViewContext(host, undefined);
  const columnAt = (position: number): { stored: Expression; value: Typed } => {
    const { elements } = call.arguments[position] as Extract<Expression, { type: 'Array' }>;
    const [table, name] = elements.slice(1).map(literalValue) as [string, string];
    const found = host.findCollection(table) ?? host.mustCollection(table, call.span);
    const column = tableColumns(found).find(({ attribute }) => attribute === name)!;
    const stored = member(bind(elements[0]!), name);
    return { stored, value: readAttribute(column, stored) };
  };
  switch (call.name) {
    case 'SQL::STORED':
      return form('first', [columnAt(0).stored]);
    case 'SQL::SORT_KEY':
      return ownKey(columnAt(0).value, 'ordering', context).expression;
    case 'SQL::REFERENCES': {
      const { value } = columnAt(0);
      const { value: key } = columnAt(1);
      // The referenced type decides whether case and trailing spaces matter.
      const text =
        key.type.category === 'S' ? tryCoerce(value, key.type, 'assignment', context) : undefined;
      return truthOf(compare('=', text ?? value, key, context));
    }
    default: {
      const [truth, , operator] = call.arguments.map(literalValue) as [boolean, undefined, string];
      const operand = bind(call.arguments[3]!);
      return truthOf(test(columnAt(1).value, operator, operand, context), truth);
    }
  }
};

function test(column: Typed, operator: string, given: Expression, context: BindContext): Typed {
  const operand = typed(given, column.type, [], { isNullable: false });
  if (operator === 'in') return isInArray(column, operand, column.type, context);
  if (operator === 'has') {
    const site: Site = { context, scope: new Scope(), nodes: undefined, clause: 'WHERE' };
    return quantified('=', false, { ...operand, type: column.type.element! }, column, site);
  }
  const isPattern = operator.startsWith('~~') && column.type !== types.citext;
  return applyOperator(
    operator,
    column,
    isPattern ? { ...operand, type: types.text } : operand,
    context,
  );
}
