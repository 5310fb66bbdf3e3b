// The definitions of objects as SQL text. Names are qualified unless the session's search path finds them.

import type { TableColumn } from '@themisdb/query';
import { qualifiedName, quoteIdentifier, quoteLiteral } from '@themisdb/sql';
import { columnPairsOf, type SqlIndexKey } from '@themisdb/storage';
import type { Constraint, Index, Relation } from './relations.ts';
import type { SessionCatalog } from './session-catalog.ts';

function listOf(names: readonly string[]): string {
  return names.map(quoteIdentifier).join(', ');
}

export function constraintDefinition(
  { kind, columns, index, check, foreignKey: key }: Constraint,
  isPretty: boolean,
  catalog: SessionCatalog,
): string {
  if (check !== undefined)
    return isPretty
      ? `CHECK (${catalog.shownExpression(check)})`
      : `CHECK ((${catalog.shownExpression(check)}))`;
  if (key === undefined)
    return `${kind === 'p' ? 'PRIMARY KEY' : index!.nullsNotDistinct === true ? 'UNIQUE NULLS NOT DISTINCT' : 'UNIQUE'} (${listOf(columns)})`;
  const target = catalog.shownName(
    'relation',
    catalog.relations.ofCollection(key.references.collection)!,
  );
  const referenced = columnPairsOf(key).map(({ references }) => references);
  const actions = [
    ['UPDATE', key.onUpdate],
    ['DELETE', key.onDelete],
  ].map(([event, action]) => (action ? ` ON ${event} ${action.toUpperCase()}` : ''));
  return `FOREIGN KEY (${listOf(columns)}) REFERENCES ${target}(${listOf(referenced)})${actions.join('')}`;
}

/** The text of one key of an index, without its order. */
export function indexKeyText({ column, text }: SqlIndexKey, catalog: SessionCatalog): string {
  if (column !== undefined) return text;
  // Only a single call of a function needs no parentheses.
  const isCall = /^\w+\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)$/s.test(text);
  return isCall ? catalog.shownExpression(text) : `(${catalog.shownExpression(text)})`;
}

export function indexDefinition(
  { name, table, keys, isUnique, method, predicate, nullsNotDistinct, isGlobal }: Index,
  isQualified: boolean,
  catalog: SessionCatalog,
): string {
  const listed = keys.map((key) => {
    const { isDescending = false, nullsFirst = isDescending } = key;
    return (
      indexKeyText(key, catalog) +
      (isDescending ? ' DESC' : '') +
      (nullsFirst === isDescending ? '' : nullsFirst ? ' NULLS FIRST' : ' NULLS LAST')
    );
  });
  const schema = table.schema === catalog.path.temporarySchema ? 'pg_temp' : table.schema;
  return [
    `CREATE ${isUnique ? 'UNIQUE ' : ''}INDEX ${quoteIdentifier(name)} ON ${isQualified ? qualifiedName(table.name, schema) : catalog.shownName('relation', table)}`,
    `USING ${method} (${listed.join(', ')})`,
    ...(nullsNotDistinct === true ? ['NULLS NOT DISTINCT'] : []),
    ...(isGlobal === true ? ["WITH (global='true')"] : []),
    ...(predicate === undefined ? [] : [`WHERE ${catalog.shownExpression(predicate)}`]),
  ].join(' ');
}

export function viewDefinition(
  view: Relation | undefined,
  catalog: SessionCatalog,
): string | undefined {
  const text = view?.collection.sql?.view?.text;
  return text && ` ${catalog.shownStatement(text)};`;
}

/** The default or the generation expression of a column, as a stored text. */
export function defaultText({ spec }: TableColumn): string | undefined {
  if (spec === undefined || spec.sql !== undefined) return spec?.sql?.expression;
  const { default: preset = null, defaultExpression, generated } = spec;
  if (preset === null) return defaultExpression ?? generated;
  return typeof preset === 'string'
    ? quoteLiteral(preset)
    : typeof preset === 'object'
      ? quoteLiteral(JSON.stringify(preset))
      : String(preset);
}
