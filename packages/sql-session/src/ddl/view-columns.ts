// Checks and rewrites the views on a table whose columns change. A view is stored as text, and has to keep its meaning.

import { sqlNameOf, sqlSchemaOf, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import { bindStatement, sqlTree, tableColumns, type SqlSchema } from '@themisdb/planner';
import { quoteIdentifier, unsupported, type pg } from '@themisdb/sql';
import { columnOfAttribute } from '@themisdb/protocol';
import { edited, type Definition, type Edit } from '../system-catalog/names/stored-text.ts';
import type { Ddl } from './ddl-context.ts';
import { viewsOn } from './dependencies.ts';
import { unlessInvalid } from '../system-catalog/names/bound-text.ts';

const { nodeAs } = sqlTree;

/** The surroundings for binding in which a table has the given definition. */
function schemaWith(table: CollectionInfo, ddl: Ddl): SqlSchema {
  const all = ddl.everyCollection
    .map((each) => (each.name === table.name ? table : each))
    // The query of a materialized view is bound like that of any other.
    .map((each) =>
      each.sql?.view?.materialized
        ? { ...each, sql: { ...each.sql, view: { ...each.sql.view, materialized: undefined } } }
        : each,
    );
  const catalog = {
    find: (_, name) => all.find((each) => each.name === name),
    collections: (_) => all,
    lookup: (_, index, key) => ddl.lookup(index, key),
  } satisfies Partial<Catalog> as unknown as Catalog;
  return { ...ddl.schema, catalog };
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
  return tableColumns(view).every(
    ({ type, isHidden }, i) => isHidden === true || bound?.columns![i]!.type === type,
  );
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
  readonly name: string;
  readonly alias: string | undefined;
  readonly collectionId: number | undefined;
  readonly position: number | undefined;
}

interface Resolved {
  /** The names of the results. */
  readonly outputs: string[];
  /** In the order of the text. */
  readonly uses: Use[];
  /** The columns that each natural join compares. */
  readonly naturalJoins: (readonly string[])[];
}

/** Binds a query, and returns the meaning of its names. */
function resolve(text: string, schema: SqlSchema): Resolved {
  const naturalJoins: Resolved['naturalJoins'] = [];
  const onNaturalJoin: SqlSchema['onNaturalJoin'] = (names) => void naturalJoins.push(names);
  const uses = new Map<number, Use>();
  const onColumn: SqlSchema['onColumn'] = ({ table, column }, location) =>
    void uses.set(location, {
      location,
      name: column.name,
      alias: table?.name,
      collectionId: table?.collection?.id,
      position: table?.columns.indexOf(column),
    });
  const { columns } = bindStatement(schema.parse(text), { ...schema, onColumn, onNaturalJoin }, []);
  return {
    outputs: columns!.map(({ name }) => name),
    uses: [...uses.values()].sort((a, b) => a.location - b.location),
    naturalJoins,
  };
}

/**
 * Replaces each `*` in the query of a new view by the columns that it stands for now, as PostgreSQL does. The query
 * stays as it is if those columns cannot all be named, as when a subquery has two of the same name.
 */
export function withStarsExpanded(text: string, { schema }: Ddl): string {
  const stars = new Map<number | undefined, string>();
  const onStar: SqlSchema['onStar'] = (columns, location) =>
    void stars.set(
      location,
      columns.map((parts) => parts.map((part) => quoteIdentifier(part)).join('.')).join(', '),
    );
  const { outputs } = resolve(text, { ...schema, onStar });
  const edits: Edit[] = [];
  sqlTree.walk(schema.parse(text), (node) => {
    const { fields, location = -1 } = nodeAs(node, 'ColumnRef') ?? {};
    // The `*` that `TABLE name` implies has no location.
    if (location >= 0 && stars.has(location))
      edits.push({ location, tokens: 2 * fields!.length - 1, text: stars.get(location)! });
  });
  if (edits.length === 0) return text;
  const expanded = edited(text, edits);
  const now = unlessInvalid(() => resolve(expanded, schema));
  return JSON.stringify(now?.outputs) === JSON.stringify(outputs) ? expanded : text;
}

/**
 * Prepares the views on a table or view for its new columns. A name that such a column would capture or make
 * ambiguous is qualified with its table.
 *
 * @throws 0A000 if a view would change its meaning all the same.
 */
export async function protectViews(
  before: CollectionInfo,
  { columns = [], sql = before.sql }: Definition,
  ddl: Ddl,
): Promise<void> {
  const kept = before.columns ?? [];
  const added = columns.filter(({ name }) => kept.every((each) => each.name !== name));
  const after = { ...before, sql, columns: [...kept, ...added] };
  const meaning = ({ uses, naturalJoins }: Resolved): string =>
    JSON.stringify([
      uses.map(({ name, alias, collectionId }) => [name, alias, collectionId]),
      naturalJoins,
    ]);
  for (const view of added.length === 0 ? [] : viewsOn(before, ddl)) {
    const definition = view.sql!.view!;
    const old = unlessInvalid(() => resolve(definition.text, schemaWith(before, ddl)));
    if (old === undefined) continue;
    const keepsMeaning = (text: string): boolean => {
      const now = unlessInvalid(() => resolve(text, schemaWith(after, ddl)));
      return now !== undefined && meaning(now) === meaning(old);
    };
    if (keepsMeaning(definition.text)) continue;
    const edits: Edit[] = [];
    sqlTree.walk(ddl.names.parse(definition.text), (node) => {
      const { fields, location } = nodeAs(node, 'ColumnRef') ?? {};
      const use =
        fields?.length === 1 ? old.uses.find((each) => each.location === location) : undefined;
      if (
        use?.alias === undefined ||
        added.every(({ name }) => columnOfAttribute(name) !== use.name)
      )
        return;
      const text = `${quoteIdentifier(use.alias)}.${quoteIdentifier(use.name)}`;
      edits.push({ location: use.location, tokens: 1, text });
    });
    const text = edited(definition.text, edits);
    if (!keepsMeaning(text)) throw changeBreaks(before, view, ddl);
    ddl.mustManage(view.name);
    await ddl.redefine(view, { columns: view.columns, sql: { view: { ...definition, text } } });
  }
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
  sqlTree.walk(ddl.names.parse(definition.text), (node) => {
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
    JSON.stringify(
      uses.map(({ alias, collectionId, position }) => [alias, collectionId, position]),
    );
  if (old.naturalJoins.length > 0 || now === undefined || meaning(now.uses) !== meaning(old.uses))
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
