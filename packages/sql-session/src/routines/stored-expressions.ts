// Evaluates the expressions of a table's definition that need a session.
import { type CollectionInfo, sqlNameOf, type StoredSql } from '@themisdb/catalog';
import type { Task, Value } from '@themisdb/base';
import { tableColumns, defaultText, printStored } from '@themisdb/planner';
import type { Sql } from '../plpgsql/syntax.ts';
import { Namespace } from '../plpgsql/reader.ts';
import { type RoutineExecution, slotsOf } from './execution.ts';
import { storedFrom } from '@themisdb/models';
import { parsePrinted } from '../plpgsql/sql-body.ts';

/** By the routine, trigger, check or column that has the texts. */
const linked = new WeakMap<
  object,
  { readonly texts: readonly string[]; readonly statements: readonly Sql[] }
>();

/**
 * Parses stored texts over some variables, and again only if a schema change has altered their spelling.
 * @param complete Turns a text into a statement. By default, the texts are expressions.
 */
export function linkStored(
  { session, catalog }: RoutineExecution,
  owner: object,
  stored: readonly StoredSql[],
  names: () => Namespace,
  complete: (text: string, i: number) => string = (text) => `SELECT ${text}`,
): readonly Sql[] {
  const texts = stored.map((each) =>
    printStored(each, { catalog, namespace: session.access.namespace }),
  );
  if (linked.get(owner)?.texts.every((text, i) => text === texts[i]) !== true)
    linked.set(owner, {
      texts,
      statements: texts.map((text, i) =>
        names().link(parsePrinted(complete(text, i), session.engine.cache.parser)),
      ),
    });
  return linked.get(owner)!.statements;
}

/** Implements `CodeRunner.defaultOf`. */
export function* computeDefault(
  table: CollectionInfo,
  attribute: string,
  execution: RoutineExecution,
): Task<Value> {
  const column = tableColumns(table).find((each) => each.attribute === attribute)!;
  const [sql] = linkStored(
    execution,
    column.spec!,
    [defaultText(table, column)!],
    () => new Namespace(sqlNameOf(table), []),
  );
  const { value } = yield* execution.evaluate(sql!, slotsOf([]), column);
  return value === null ? null : storedFrom(value, column.spec!);
}
