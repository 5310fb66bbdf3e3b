// Finds and respells the names of objects in a statement.

import { isThemisError } from '@themisdb/base';
import { sqlTree, SourceTokens } from '@themisdb/planner';
import { parseQualifiedName, qualifiedName, type pg } from '@themisdb/sql';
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
  /** In `nextval('s')` and `'t'::regclass`, the name is one string. */
  readonly location: number;
  readonly isLiteral: boolean;
  /** The names of the WITH queries that hide relations at this place. */
  readonly hidden: readonly string[];
  /** Changes the syntax tree. A new relation can hide a relation or a type, but not a function. */
  qualify?(schema: string): void;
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
  const place = { location: constant!.location!, isLiteral: true };
  return [{ kind: 'relation', name, schema, ...place, hidden: [], qualify }];
}

function inRange(range: pg.RangeVar, hidden: readonly string[]): Reference[] {
  const { schemaname: schema, relname, location } = range;
  if (schema === undefined && hidden.includes(relname!)) return [];
  const qualify = (to: string): void => void (range.schemaname = to);
  const place = { location: location!, isLiteral: false };
  return [{ kind: 'relation', name: relname!, schema, ...place, hidden, qualify }];
}

function inTypeName(typeName: pg.TypeName, operand: pg.Node | undefined): Reference[] {
  const parts = namesOf(typeName.names);
  const [name, schema] = parts.toReversed() as [string, string?];
  if (builtInType(name, schema) !== undefined || schema === 'pg_catalog')
    return name === 'regclass' ? inLiteral(operand) : [];
  const qualify = (to: string): void =>
    void (typeName.names = [to, name].map((sval) => ({ String: { sval } })));
  const place = { location: typeName.location!, isLiteral: false };
  return [{ kind: 'type', name, schema, ...place, hidden: [], qualify }];
}

function inCall(call: pg.FuncCall): Reference[] {
  const parts = namesOf(call.funcname);
  const [name, schema] = parts.toReversed() as [string, string?];
  if (schema === 'pg_catalog') return [];
  return [
    { kind: 'function', name, schema, location: call.location!, isLiteral: false, hidden: [] },
  ];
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
  const source = new SourceTokens(statement);
  const edits = referencesIn(parse(statement)).flatMap((old) => {
    const { name, schema } = spell(old) ?? old;
    // A WITH query or a built-in object of the same name would take precedence over an unqualified name.
    const isHidden =
      old.kind === 'type'
        ? builtInType(name, undefined) !== undefined
        : old.kind === 'relation' &&
          (old.hidden.includes(name) || isSystemTable({ name, schema: undefined }));
    const qualifier = isHidden ? (schema ?? old.schema ?? 'public') : schema;
    if (name === old.name && qualifier === old.schema) return [];
    const text = qualifiedName(name, qualifier);
    const first = source.at(old.location);
    return source.replace(first, source.nameEnd(first), text);
  });
  return source.apply(edits).join('');
}

/** Identifies a syntax tree regardless of its place in the text. */
export function shapeOf(tree: unknown): string {
  return JSON.stringify(tree, (name, value: unknown) =>
    /location$|list_(start|end)$/.test(name) ? undefined : value,
  );
}
