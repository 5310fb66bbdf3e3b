// The definitions of objects as SQL text. Names are qualified unless the session's search path finds them.

import {
  sqlTree,
  tableColumns,
  type TableColumn,
  identifiedColumns,
  shownCollation,
} from '@themisdb/planner';
import { qualifiedName, quoteIdentifier, quoteLiteral, types } from '@themisdb/sql';
import { columnPairsOf, findColumn } from '@themisdb/storage';
import {
  type ForeignKeySpec,
  type SqlIndexKey,
  ownColumnsIn,
  type StoredSql,
  rangesOf,
  type CollationRef,
} from '@themisdb/catalog';
import { columnOfAttribute } from '@themisdb/protocol';
import { type Constraint, type Index, type Relation, groupedBy } from '../names/relations.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { inExpression, type QualifiedName } from '../names/stored-text.ts';
import { unlessInvalid, BoundText } from '../names/bound-text.ts';
import { distinctNames } from '../tables/operator-classes.ts';
import { optionPair } from '../databases.ts';

function listOf(names: readonly string[]): string {
  return names.map(quoteIdentifier).join(', ');
}

/** The table, the columns and the unique index to which a foreign key refers. */
export function referencedBy(
  key: ForeignKeySpec,
  { relations }: SessionCatalog,
): { table: Relation; columns: string[]; index: Index | undefined } {
  const table = relations.ofCollection(key.references.collection)!;
  const columns = columnPairsOf(key).map(({ references }) => columnOfAttribute(references));
  const index = table.indexes.find(
    ({ isUnique, deferrable, predicate, keys }) =>
      isUnique &&
      !deferrable &&
      !predicate &&
      keys.length === columns.length &&
      keys.every(({ column }) => columns.includes(column!)),
  );
  return { table, columns, index };
}

export function constrainedColumns({ columns, check }: Constraint): readonly string[] {
  return check === undefined ? columns : ownColumnsIn(check);
}

/** The relations that some texts read, each with the columns that they use. */
export function sourcesOf(
  texts: readonly StoredSql[],
  { relations }: SessionCatalog,
): { table: Relation; columns: string[]; usesKey: boolean }[] {
  return [...groupedBy(texts.flatMap(rangesOf), ({ oid }) => [oid])].flatMap(([oid, ranges]) => {
    const table = relations.relation(oid as number);
    if (table === undefined) return [];
    const columns = identifiedColumns(table.collection)
      .filter(({ id, isHidden }) => !isHidden && ranges.some(({ uses }) => uses.includes(id)))
      .map(({ name }) => name);
    return { table, columns, usesKey: ranges.some(({ usesKey }) => usesKey) };
  });
}

function clauses(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(' ');
}

function foreignKeyText(
  key: ForeignKeySpec,
  columns: readonly string[],
  catalog: SessionCatalog,
): string {
  const target = referencedBy(key, catalog);
  return clauses(
    `FOREIGN KEY (${listOf(columns)}) REFERENCES ${catalog.shownName('relation', target.table)}(${listOf(target.columns)})`,
    key.isMatchFull && 'MATCH FULL',
    key.onUpdate && `ON UPDATE ${key.onUpdate.toUpperCase()}`,
    key.onDelete && `ON DELETE ${key.onDelete.toUpperCase()}`,
    key.deleteSets && `(${listOf(key.deleteSets.map((i) => columns[i]!))})`,
  );
}

export function constraintDefinition(
  { oid, kind, columns, index, check, foreignKey, deferrable, isNotValid, isNoInherit }: Constraint,
  isPretty: boolean,
  catalog: SessionCatalog,
): string {
  return clauses(
    check &&
      `CHECK (${expressionDefinition(check, catalog.relations.having(oid)[0], isPretty, catalog)})`,
    foreignKey && foreignKeyText(foreignKey, columns, catalog),
    kind === 'x' && exclusionText(index!, isPretty, catalog),
    kind !== 'x' &&
      index &&
      clauses(
        kind === 'p' ? 'PRIMARY KEY' : 'UNIQUE',
        index.nullsNotDistinct && 'NULLS NOT DISTINCT',
        `(${listOf(columns)})`,
      ),
    kind !== 'x' && index?.included && `INCLUDE (${listOf(index.included)})`,
    isNoInherit && 'NO INHERIT',
    deferrable && 'DEFERRABLE',
    deferrable === 'deferred' && 'INITIALLY DEFERRED',
    isNotValid && 'NOT VALID',
  );
}

/** The keys of an index, followed by its included columns. */
export function keysAndIncluded({ keys, included = [] }: Index): SqlIndexKey[] {
  return [...keys, ...included.map((column) => ({ column, text: quoteIdentifier(column) }))];
}

/** The columns of an index, as `pg_attribute` has them. */
export function indexColumns(
  index: Index,
  catalog: SessionCatalog,
): (sqlTree.ModifiedType & {
  readonly name: string;
  readonly collation?: CollationRef | undefined;
})[] {
  const all: ReturnType<typeof indexColumns> = keysAndIncluded(index).map(
    ({ column, text }) =>
      tableColumns(index.table.collection).find(({ name }) => name === column) ??
      BoundText.ofExpressions(text, index.table, catalog)?.statement.columns![0] ?? {
        name: 'expr',
        type: types.text,
        typmod: -1,
      },
  );
  return distinctNames(all.map(({ name }) => name.replace('?column?', 'expr'))).map((name, i) => ({
    ...all[i]!,
    name,
    collation:
      index.keys[i]?.collation ??
      all[i]!.collation ??
      findColumn(index.table.collection.columns, index.keys[i]?.column ?? '')?.sql?.collation,
  }));
}

/** The text of one key of an index, without its order. */
export function indexKeyText(
  { column, text }: SqlIndexKey,
  { table }: Index,
  isPretty: boolean,
  catalog: SessionCatalog,
): string {
  if (column !== undefined) return quoteIdentifier(column);
  const node =
    unlessInvalid(() => sqlTree.parseExpression(catalog.print(text), catalog.parse)) ?? {};
  const shown = expressionDefinition(text, table, isPretty, catalog);
  return 'FuncCall' in node || 'CoalesceExpr' in node || 'MinMaxExpr' in node
    ? shown
    : `(${shown})`;
}

export function indexOptions({ isGlobal, tuning }: Index): readonly string[] | undefined {
  return isGlobal === true ? ['global=true', ...(tuning?.options ?? [])] : tuning?.options;
}

/** The method, the keys and the options of an index. */
function indexClauses(
  index: Index,
  hasOperators: boolean,
  isPretty: boolean,
  catalog: SessionCatalog,
): string {
  const { keys, included, method, nullsNotDistinct } = index;
  const listed = keys.map((key) => {
    const { operatorClass, isDescending = false, nullsFirst = isDescending } = key;
    return clauses(
      indexKeyText(key, index, isPretty, catalog),
      key.collation && `COLLATE ${shownCollation(key.collation, catalog.collationNames)}`,
      operatorClass && catalog.extensionPrefix(operatorClass) + operatorClass,
      key.signatureBytes !== undefined && `(siglen='${key.signatureBytes}')`,
      isDescending && 'DESC',
      nullsFirst !== isDescending && (nullsFirst ? 'NULLS FIRST' : 'NULLS LAST'),
      hasOperators && `WITH ${key.operator}`,
    );
  });
  const options = indexOptions(index)
    ?.map(optionPair)
    .map(
      ([option, value]) =>
        `${option}=${quoteIdentifier(value) === value ? value : quoteLiteral(value)}`,
    );
  return clauses(
    `USING ${method} (${listed.join(', ')})`,
    included && `INCLUDE (${listOf(included)})`,
    nullsNotDistinct && 'NULLS NOT DISTINCT',
    options && `WITH (${options.join(', ')})`,
  );
}

export function indexDefinition(index: Index, isPretty: boolean, catalog: SessionCatalog): string {
  const { name, table, isUnique, predicate } = index;
  const schema = table.schema === catalog.path.temporarySchema ? 'pg_temp' : table.schema;
  return clauses(
    'CREATE',
    isUnique && 'UNIQUE',
    `INDEX ${quoteIdentifier(name)} ON ${table.collection.sql?.partitioning ? 'ONLY ' : ''}${isPretty ? catalog.shownName('relation', table) : qualifiedName(table.name, schema)}`,
    indexClauses(index, false, isPretty, catalog),
    predicate && `WHERE ${expressionDefinition(predicate, table, isPretty, catalog)}`,
  );
}

function exclusionText(index: Index, isPretty: boolean, catalog: SessionCatalog): string {
  const { table, predicate } = index;
  return clauses(
    'EXCLUDE',
    indexClauses(index, true, isPretty, catalog),
    predicate && `WHERE (${expressionDefinition(predicate, table, isPretty, catalog)})`,
  );
}

/** An expression, or a list of them, as `pg_get_expr` shows it. */
export function expressionDefinition(
  given: StoredSql,
  table: Relation | QualifiedName | undefined,
  isPretty: boolean,
  catalog: SessionCatalog,
): string {
  const stored = catalog.print(given);
  const bound = BoundText.ofExpressions(stored, table, catalog);
  const printed = bound?.print(isPretty);
  if (printed !== undefined) {
    // The cast to the type of a column is not shown, but its operand has parentheses.
    const column =
      table && 'columns' in table
        ? table.columns.find(({ spec }) => catalog.print(spec?.sql?.expression ?? '') === stored)
        : undefined;
    const isCast =
      column !== undefined &&
      (column.typmod >= 0 || column.type !== bound!.statement.columns![0]!.type);
    return isPretty && isCast && 'A_Expr' in bound!.expressions[0]! ? `(${printed})` : printed;
  }
  const text = inExpression(stored, (statement) => catalog.shownStatement(statement));
  // pg_dump relies on the parentheses around an operator.
  return !isPretty && bound?.expressions.length === 1 && !('FuncCall' in bound.expressions[0]!)
    ? `(${text})`
    : text;
}

export function viewDefinition(
  view: Relation | undefined,
  isPretty: boolean,
  catalog: SessionCatalog,
): string | undefined {
  const definition = view?.collection.sql?.view;
  if (definition === undefined) return undefined;
  const names = view!.columns.map(({ name }) => name);
  const printed = BoundText.of(definition.text, catalog)?.print(isPretty, names);
  if (printed !== undefined) return `${printed};`;
  const text = catalog.shownStatement(definition.text);
  if (names.every((name, i) => name === definition.outputs[i])) return ` ${text};`;
  // pg_dump leaves out the column list of CREATE VIEW.
  return ` SELECT ${listOf(names)} FROM (${text}) ${quoteIdentifier(view!.name)} (${listOf(names)});`;
}

/** The default or the generation expression of a column, as a stored text. */
export function defaultText({ spec }: TableColumn): StoredSql | undefined {
  if (spec === undefined || spec.sql !== undefined) return spec?.sql?.expression;
  const { default: preset = null, defaultExpression, generated } = spec;
  if (preset === null) return defaultExpression ?? generated;
  return typeof preset === 'string'
    ? quoteLiteral(preset)
    : typeof preset === 'object'
      ? quoteLiteral(JSON.stringify(preset))
      : String(preset);
}
