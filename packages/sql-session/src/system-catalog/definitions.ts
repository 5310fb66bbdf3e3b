// The definitions of objects as SQL text. Names are qualified unless the session's search path finds them.

import { isThemisError } from '@themisdb/base';
import { sqlTree, type TableColumn } from '@themisdb/query';
import { qualifiedName, quoteIdentifier, quoteLiteral } from '@themisdb/sql';
import { columnPairsOf, type SqlIndexKey } from '@themisdb/storage';
import { metricOfOperatorClass } from './extensions.ts';
import type { Constraint, Index, Relation } from './relations.ts';
import type { SessionCatalog } from './session-catalog.ts';
import { expressionPrefix } from './stored-text.ts';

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
  const match = key.isMatchFull === true ? ' MATCH FULL' : '';
  const set = key.deleteSets ? ` (${listOf(key.deleteSets.map((i) => columns[i]!))})` : '';
  return `FOREIGN KEY (${listOf(columns)}) REFERENCES ${target}(${listOf(referenced)})${match}${actions.join('')}${set}`;
}

/** The text of one key of an index, without its order. */
export function indexKeyText({ column, text }: SqlIndexKey, catalog: SessionCatalog): string {
  if (column !== undefined) return text;
  // Only a single call of a function needs no parentheses.
  const isCall = /^\w+\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)$/s.test(text);
  return isCall ? catalog.shownExpression(text) : `(${catalog.shownExpression(text)})`;
}

export function indexDefinition(
  { name, table, keys, isUnique, method, predicate, nullsNotDistinct, isGlobal, stored }: Index,
  isQualified: boolean,
  catalog: SessionCatalog,
): string {
  const operatorClass = Object.keys(metricOfOperatorClass).find(
    (each) => method === 'hnsw' && metricOfOperatorClass[each] === stored!.params['metric'],
  );
  const listed = keys.map((key) => {
    const { isDescending = false, nullsFirst = isDescending } = key;
    return (
      indexKeyText(key, catalog) +
      (operatorClass === undefined ? '' : ` ${catalog.extensionPrefix}${operatorClass}`) +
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
    ...(predicate === undefined
      ? []
      : [`WHERE ${expressionDefinition(predicate, !isQualified, catalog)}`]),
  ].join(' ');
}

/** An expression as `pg_get_expr` shows it. pg_dump relies on the parentheses around an operator. */
export function expressionDefinition(
  stored: string,
  isPretty: boolean,
  catalog: SessionCatalog,
): string {
  const text = catalog.shownExpression(stored);
  return !isPretty && hasOperator(text, catalog) ? `(${text})` : text;
}

function hasOperator(text: string, { parse }: SessionCatalog): boolean {
  try {
    const [first, second] = sqlTree.nodesAs(
      sqlTree.nodeAs(parse(expressionPrefix + text), 'SelectStmt')?.targetList,
      'ResTarget',
    );
    if (first === undefined || second !== undefined) return false;
    const call = sqlTree.nodeAs(first.val, 'FuncCall');
    if (call !== undefined)
      return (
        call.funcformat === 'COERCE_SQL_SYNTAX' &&
        /^(timezone|overlaps)$/.test(sqlTree.namesOf(call.funcname).at(-1)!)
      );
    return /^(A_Expr|BoolExpr|NullTest|BooleanTest|CollateClause)$/.test(
      sqlTree.typeOfNode(first.val!),
    );
  } catch (error) {
    // The expressions of a collection that was declared over HTTP are in AQL.
    if (isThemisError(error)) return false;
    throw error;
  }
}

export function viewDefinition(
  view: Relation | undefined,
  catalog: SessionCatalog,
): string | undefined {
  const definition = view?.collection.sql?.view;
  if (definition === undefined) return undefined;
  const text = catalog.shownStatement(definition.text);
  const names = view!.columns.map(({ name }) => name);
  if (names.every((name, i) => name === definition.outputs[i])) return ` ${text};`;
  // pg_dump leaves out the column list of CREATE VIEW.
  return ` SELECT ${listOf(names)} FROM (${text}) ${quoteIdentifier(view!.name)} (${listOf(names)});`;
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
