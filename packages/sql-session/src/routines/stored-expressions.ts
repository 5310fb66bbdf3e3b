// Evaluates the expressions of a table's definition that need a session.
import { type CollectionInfo, sqlNameOf } from '@themisdb/catalog';
import type { Task, Value } from '@themisdb/base';
import { tableColumns, defaultText } from '@themisdb/planner';
import type { Sql } from '../plpgsql/syntax.ts';
import type { CodeSession } from './call-stack.ts';
import { Namespace } from '../plpgsql/reader.ts';
import { resolvedInPublic } from '../system-catalog/names/stored-text.ts';
import { type Execution, slotsOf } from './execution.ts';
import { storedFrom } from '@themisdb/models';

/** By the trigger, check or column that has the text. */
const linked = new WeakMap<object, Sql>();

/** Parses a stored expression over some variables, once for its `owner`. */
export function storedExpression(
  session: CodeSession,
  owner: object,
  text: string,
  names: () => Namespace,
): Sql {
  if (!linked.has(owner)) {
    const parsed = session.engine.cache.parser.parse(`SELECT ${text} -- stored`)[0]!;
    linked.set(owner, names().link({ ...parsed, tree: resolvedInPublic(parsed.tree) }));
  }
  return linked.get(owner)!;
}

/** Implements `CodeRunner.defaultOf`. */
export function* computeDefault(
  table: CollectionInfo,
  attribute: string,
  execution: Execution,
): Task<Value> {
  const column = tableColumns(table).find((each) => each.attribute === attribute)!;
  const sql = storedExpression(
    execution.session,
    column.spec!,
    defaultText(table, column)!,
    () => new Namespace(sqlNameOf(table), []),
  );
  const { value } = yield* execution.evaluate(sql, slotsOf([]), column);
  return value === null ? null : storedFrom(value, column.spec!);
}
