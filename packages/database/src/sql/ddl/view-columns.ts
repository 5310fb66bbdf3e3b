// Checks and rewrites the views on a table whose columns change.

import { isThemisError } from '@themisdb/base';
import { sqlNameOf, sqlSchemaOf } from '@themisdb/models';
import { bindStatement, sqlTree, tableColumns, type SqlSchema } from '@themisdb/query';
import { quoteIdentifier, unsupported, type pg } from '@themisdb/sql';
import type { Catalog, CollectionInfo } from '@themisdb/storage';
import { edited, type Definition, type Edit } from '../catalog/stored-text.ts';
import type { Ddl } from './ddl-context.ts';

const { nodeAs } = sqlTree;

/** The surroundings for binding in which a table has the given definition. */
function schemaWith(table: CollectionInfo, ddl: Ddl): SqlSchema {
  const all = ddl.everyCollection.map((each) => (each.name === table.name ? table : each));
  const catalog = {
    find: (_, name) => all.find((each) => each.name === name),
    collections: (_) => all,
  } satisfies Partial<Catalog> as unknown as Catalog;
  return { ...ddl.schema, catalog };
}

function unlessInvalid<Result>(bind: () => Result): Result | undefined {
  try {
    return bind();
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}

/** Whether a view has the same columns once a table has its new definition. */
export function survives(view: CollectionInfo, table: CollectionInfo, ddl: Ddl): boolean {
  const query: pg.Node = {
    SelectStmt: {
      targetList: [{ ResTarget: { val: { ColumnRef: { fields: [{ A_Star: {} }] } } } }],
      fromClause: [{ RangeVar: { schemaname: sqlSchemaOf(view), relname: sqlNameOf(view) } }],
    },
  };
  const bound = unlessInvalid(() => bindStatement(query, schemaWith(table, ddl), []));
  return tableColumns(view).every(({ type }, i) => bound?.columns![i]!.type === type);
}

export function changeBreaks(table: CollectionInfo, view: CollectionInfo, ddl: Ddl): Error {
  return unsupported(
    `this change of "${sqlNameOf(table)}", on which ${ddl.shown(view)} depends,`,
    'Drop the view, and create it again afterwards.',
  );
}

/** A name in a query, and the column that it stands for. */
interface Use {
  readonly location: number;
  readonly alias: string | undefined;
  readonly collectionId: number | undefined;
  readonly position: number | undefined;
}

/** Binds a query, and returns the names of its results and its uses of columns, in the order of the text. */
function resolve(text: string, schema: SqlSchema): { outputs: string[]; uses: Use[] } {
  const uses = new Map<number, Use>();
  const onColumn: SqlSchema['onColumn'] = ({ table, column }, location) =>
    void uses.set(location, {
      location,
      alias: table?.name,
      collectionId: table?.collection?.id,
      position: table?.columns.indexOf(column),
    });
  const { columns } = bindStatement(schema.parse(text), { ...schema, onColumn }, []);
  return {
    outputs: columns!.map(({ name }) => name),
    uses: [...uses.values()].sort((a, b) => a.location - b.location),
  };
}

/**
 * Returns the definition of a view for the time after a column of a table has been renamed. The columns of the view keep
 * their names.
 *
 * @throws 0A000 unless each name in the new query stands for the same column as before.
 */
export function withColumnRenamed(
  view: CollectionInfo,
  [before, after]: readonly [CollectionInfo, CollectionInfo],
  [from, to]: readonly [string, string],
  ddl: Ddl,
): Definition {
  const definition = view.sql!.view!;
  const old = resolve(definition.text, schemaWith(before, ddl));
  const unnamed = new Set<pg.Node | undefined>();
  const edits: Edit[] = [];
  let isNatural = false;
  sqlTree.walk(ddl.names.parse(definition.text), (node) => {
    isNatural ||= nodeAs(node, 'JoinExpr')?.isNatural === true;
    if ('ResTarget' in node && node.ResTarget.name === undefined) unnamed.add(node.ResTarget.val);
    const { fields, location } = nodeAs(node, 'ColumnRef') ?? {};
    const use = old.uses.find((each) => each.location === location);
    if (use?.collectionId !== before.id || sqlTree.namesOf(fields).at(-1) !== from) return;
    const label = unnamed.has(node) ? ` AS ${quoteIdentifier(from)}` : '';
    const text = `${quoteIdentifier(use.alias!)}.${quoteIdentifier(to)}${label}`;
    edits.push({ location: use.location, tokens: 2 * fields!.length - 1, text });
  });
  const text = edited(definition.text, edits);
  const now = unlessInvalid(() => resolve(text, schemaWith(after, ddl)));
  const meaning = (uses: readonly Use[]): string =>
    JSON.stringify(uses.map(({ location: _, ...column }) => column));
  if (isNatural || now === undefined || meaning(now.uses) !== meaning(old.uses))
    throw changeBreaks(before, view, ddl);
  // A `*` yields the new name.
  const unused: (string | undefined)[] = [...old.outputs];
  const outputs = definition.outputs.map((name) => {
    const at = unused.indexOf(name);
    unused[at] = undefined;
    return now.outputs[at]!;
  });
  return { columns: view.columns, sql: { view: { ...definition, text, outputs } } };
}
