// The catalog stores views, defaults, checks and index expressions as SQL text. The meaning of a stored text does not
// depend on the search path: an unqualified name in it belongs to `pg_catalog` or `public`, and all others are qualified.

import { isThemisError, utf8Encode } from '@themisdb/base';
import { sqlTree, type ExpressionUse, type MarkedCall } from '@themisdb/planner';
import {
  parseQualifiedName,
  qualifiedName,
  quoteIdentifier,
  quoteLiteral,
  sqlTokens,
  type pg,
  type SqlToken,
  type SqlType,
  userTypeOf,
} from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/catalog';
import { systemTables } from '../tables/system-tables.ts';

const { builtInType, namesOf, nodeAs } = sqlTree;

export interface QualifiedName {
  readonly schema: string;
  readonly name: string;
}

/** A name as it is written. */
export interface WrittenName {
  readonly schema: string | undefined;
  readonly name: string;
}

/** A place where a statement names a function, or a relation or a type that is not built in. */
export interface Reference extends WrittenName {
  readonly kind: 'relation' | 'type' | 'function';
  /** For a function. */
  readonly argumentCount?: number;
  /** The tokens of the name. In `nextval('s')` and `'t'::regclass`, the name is one string. */
  readonly location: number;
  readonly tokens: number;
  readonly isLiteral: boolean;
  /** Whether the name also serves as the alias of a table. */
  readonly isAlias: boolean;
  /** The names of the WITH queries that hide relations at this place. */
  readonly hidden: readonly string[];
  /** Changes the syntax tree. */
  qualify(schema: string): void;
}

/** Parses one statement, without resolving any names. */
export type Parse = (text: string) => pg.Node;

/** Precedes a stored expression to make it a statement. */
export const expressionPrefix = 'SELECT ';

function isSystemTable({ schema, name }: WrittenName): boolean {
  return systemTables().has(`${schema ?? 'pg_catalog'}.${name}`);
}

function inLiteral(node: pg.Node | undefined): Reference[] {
  const constant = nodeAs(node, 'A_Const');
  const text = constant?.sval?.sval;
  if (text === undefined) return [];
  let parts: string[];
  try {
    parts = parseQualifiedName(text);
  } catch (error) {
    // The text is an oid, or the binder reports the error.
    if (isThemisError(error)) return [];
    throw error;
  }
  const [name, schema] = parts.reverse() as [string, string?];
  const qualify = (to: string): void => void (constant!.sval = { sval: qualifiedName(name, to) });
  const place = { location: constant!.location!, tokens: 1, isLiteral: true, isAlias: false };
  return [{ kind: 'relation', name, schema, ...place, hidden: [], qualify }];
}

function inRange(range: pg.RangeVar, hidden: readonly string[]): Reference[] {
  const { catalogname, schemaname: schema, relname, alias, location } = range;
  if (schema === undefined && hidden.includes(relname!)) return [];
  const tokens = catalogname ? 5 : schema ? 3 : 1;
  const qualify = (to: string): void => void (range.schemaname = to);
  const place = { location: location!, tokens, isLiteral: false, isAlias: alias === undefined };
  return [{ kind: 'relation', name: relname!, schema, ...place, hidden, qualify }];
}

function inTypeName(typeName: pg.TypeName, operand: pg.Node | undefined): Reference[] {
  const parts = namesOf(typeName.names);
  const [name, schema] = parts.toReversed() as [string, string?];
  if (builtInType(name, schema) !== undefined || schema === 'pg_catalog')
    return name === 'regclass' ? inLiteral(operand) : [];
  const qualify = (to: string): void =>
    void (typeName.names = [to, name].map((sval) => ({ String: { sval } })));
  const place = {
    location: typeName.location!,
    tokens: 2 * parts.length - 1,
    isLiteral: false,
    isAlias: false,
  };
  return [{ kind: 'type', name, schema, ...place, hidden: [], qualify }];
}

function inCall(call: MarkedCall): Reference[] {
  const parts = namesOf(call.funcname);
  const [name, schema] = parts.toReversed() as [string, string?];
  if (schema === 'pg_catalog') return [];
  const qualify = (to: string): void => void (call.storedSchema = to);
  return [
    {
      kind: 'function',
      name,
      schema,
      argumentCount: call.args?.length ?? 0,
      location: call.location!,
      tokens: 2 * parts.length - 1,
      isLiteral: false,
      isAlias: false,
      hidden: [],
      qualify,
    },
  ];
}

/** Changes the tree of a stored text, so that no search path affects it. */
export function resolvedInPublic(tree: pg.Node): pg.Node {
  for (const reference of referencesIn(tree))
    if (reference.schema === undefined) reference.qualify('public');
  return tree;
}

/** Finds the names in a statement. */
export function referencesIn(tree: pg.Node): Reference[] {
  const found: Reference[] = [];
  const visit = (value: unknown, outer: readonly string[]): void => {
    if (typeof value !== 'object' || value === null) return;
    const { withClause, RangeVar, FuncCall, typeName, arg } = value as pg.SelectStmt &
      pg.TypeCast & { RangeVar?: pg.RangeVar; FuncCall?: pg.FuncCall };
    const queries = sqlTree.nodesAs(withClause?.ctes, 'CommonTableExpr');
    const hidden =
      queries.length === 0 ? outer : [...outer, ...queries.map(({ ctename }) => ctename!)];
    for (const [i, { ctequery }] of queries.entries())
      visit(ctequery, withClause!.recursive === true ? hidden : hidden.slice(0, outer.length + i));
    if (RangeVar !== undefined) found.push(...inRange(RangeVar, hidden));
    const { InsertStmt, UpdateStmt, DeleteStmt, MergeStmt } = value as Partial<
      Record<string, pg.DeleteStmt>
    >;
    const target = (InsertStmt ?? UpdateStmt ?? DeleteStmt ?? MergeStmt)?.relation;
    if (target !== undefined) found.push(...inRange(target, []));
    if (FuncCall !== undefined) found.push(...inCall(FuncCall));
    if (typeName !== undefined) found.push(...inTypeName(typeName, arg));
    if (/^(next|curr|set)val$/.test(namesOf(FuncCall?.funcname).at(-1) ?? ''))
      found.push(...inLiteral(FuncCall!.args?.[0]));
    for (const [key, child] of Object.entries(value))
      if (key !== 'withClause' && key !== 'lockedRels') visit(child, hidden);
  };
  visit(tree, []);
  return found.filter((each) => each.kind !== 'relation' || !isSystemTable(each));
}

/** The tokens of a text, by the byte offsets that the parser gives. */
export function tokensByOffset(text: string, offset: number): Map<number, SqlToken> {
  const tokens = new Map<number, SqlToken>();
  let previous = 0;
  for (const token of sqlTokens(text)) {
    offset += utf8Encode(text.slice(previous, token.start)).length;
    previous = token.start;
    tokens.set(offset, token);
  }
  return tokens;
}

/** Replaces some tokens, the first of which is at the parser's `location`. */
export interface Edit {
  readonly location: number;
  readonly tokens: number;
  readonly text: string;
}

export function edited(statement: string, edits: readonly Edit[]): string {
  if (edits.length === 0) return statement;
  const byOffset = tokensByOffset(statement, 0);
  const tokens = [...byOffset.values()];
  return [...new Map(edits.map((edit) => [edit.location, edit])).values()]
    .sort((a, b) => b.location - a.location)
    .reduce((out, edit) => {
      const first = byOffset.get(edit.location)!;
      const last = tokens[tokens.indexOf(first) + edit.tokens - 1]!;
      return out.slice(0, first.start) + edit.text + out.slice(last.start + last.text.length);
    }, statement);
}

/** Applies a function for statements to an expression. */
export function inExpression(text: string, change: (statement: string) => string): string {
  return change(expressionPrefix + text).slice(expressionPrefix.length);
}

/** Rewrites the names in a statement. A name stays as it is if `spell` returns undefined. */
export function respelled(
  statement: string,
  parse: Parse,
  spell: (reference: Reference) => WrittenName | undefined,
): string {
  const edits = referencesIn(parse(statement)).flatMap((old): Edit[] => {
    const { name, schema } = spell(old) ?? old;
    // A WITH query or a built-in object of the same name would take precedence over an unqualified name.
    const isHidden =
      old.kind === 'type'
        ? builtInType(name, undefined) !== undefined
        : old.hidden.includes(name) || isSystemTable({ name, schema: undefined });
    const qualifier = isHidden ? (schema ?? old.schema ?? 'public') : schema;
    if (name === old.name && qualifier === old.schema) return [];
    const text = qualifiedName(name, qualifier);
    const alias = old.isAlias && name !== old.name ? ` ${quoteIdentifier(old.name)}` : '';
    return [{ ...old, text: old.isLiteral ? quoteLiteral(text) : text + alias }];
  });
  return edited(statement, edits);
}

/** The spelling of a name in a stored text. */
export function storedName({ schema, name }: QualifiedName): WrittenName {
  return { name, schema: schema === 'public' ? undefined : schema };
}

export type Definition = Pick<CollectionInfo, 'columns' | 'sql'>;

/** Changes all stored texts of a table or view. `change` receives statements, and no use for the query of a view. */
export function withTexts(
  { columns, sql }: Definition,
  change: (statement: string, use?: ExpressionUse) => string,
): Definition {
  const changed = (text: string, use: ExpressionUse): string =>
    inExpression(text, (statement) => change(statement, use));
  const inIndex = { kind: 'index expression' } as const;
  const condition = { kind: 'check constraint' } as const;
  return {
    columns: columns?.map((column) => {
      if (column.sql?.expression === undefined) return column;
      const kind =
        column.generated === undefined ? 'DEFAULT expression' : 'column generation expression';
      return {
        ...column,
        sql: { ...column.sql, expression: changed(column.sql.expression, { kind, column }) },
      };
    }),
    sql: sql && {
      ...sql,
      view: sql.view && { ...sql.view, text: change(sql.view.text) },
      checks: sql.checks?.map((check) => ({ ...check, text: changed(check.text, condition) })),
      indexes: sql.indexes?.map((index) => ({
        ...index,
        keys: index.keys.map((key) =>
          key.column === undefined ? { ...key, text: changed(key.text, inIndex) } : key,
        ),
        predicate: index.predicate && changed(index.predicate, condition),
      })),
    },
  };
}

/** Identifies a syntax tree regardless of its place in the text, and collects its locations. */
export function shapeOf(tree: unknown, locations: number[] = []): string {
  return JSON.stringify(tree, (name, value: unknown) => {
    if (name === 'location' && (value as number) >= 0) locations.push(value as number);
    return /location$|list_(start|end)$/.test(name) ? undefined : value;
  });
}

/** The name of a type in a cast, which does not depend on the search path. */
export function castName(type: SqlType): string {
  return qualifiedName(type.name, userTypeOf(type)?.schema ?? 'pg_catalog');
}
