// Rewrites the literals in the stored texts of a table or view. Only the binder knows their types.

import type { Value } from '@themisdb/base';
import { bindStatement, compileRowExpression, sqlTree, type SqlSchema } from '@themisdb/planner';
import { quoteLiteral, types, utcContext, type SqlType } from '@themisdb/sql';
import {
  edited,
  withTexts,
  type Definition,
  type Edit,
} from '../system-catalog/names/stored-text.ts';
import type { Ddl } from './ddl-context.ts';

const { nodeAs, nodesAs } = sqlTree;

/**
 * Replaces the string literals for which `replace` returns a value.
 *
 * @param name The name of the table, which can qualify its columns.
 */
export function withLiterals(
  definition: Definition,
  name: string,
  replace: (type: SqlType, value: Value) => Value | undefined,
  ddl: Ddl,
): Definition {
  const table = { name, columns: definition.columns! };
  return withTexts(definition, (statement, use) => {
    const tree = ddl.schema.parse(statement);
    const strings = new Set<number | undefined>();
    sqlTree.walk(tree, (node) => {
      if ('A_Const' in node && node.A_Const.sval !== undefined) strings.add(node.A_Const.location);
    });
    if (strings.size === 0) return statement;
    const edits: Edit[] = [];
    const onLiteral: SqlSchema['onLiteral'] = (type, value, location) => {
      const next = strings.has(location) ? replace(type, value) : undefined;
      if (next !== undefined)
        edits.push({
          location: location!,
          tokens: 1,
          text: quoteLiteral(type.output(next, utcContext)),
        });
    };
    const schema = { ...ddl.schema, onLiteral };
    if (use === undefined) bindStatement(tree, schema, []);
    else {
      const [target] = nodesAs(nodeAs(tree, 'SelectStmt')!.targetList, 'ResTarget');
      compileRowExpression(target!.val!, use, table, schema);
    }
    return edited(statement, edits);
  });
}

/** Gives each `timestamptz` literal an offset, so that its value does not depend on the time zone of a later session. */
export function withTimesFixed(definition: Definition, name: string, ddl: Ddl): Definition {
  return withLiterals(
    definition,
    name,
    (type, value) => ((type.element ?? type) === types.timestamptz ? value : undefined),
    ddl,
  );
}
