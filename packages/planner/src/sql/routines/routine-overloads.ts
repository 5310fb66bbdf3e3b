// Finds the function of a user that a call means.
import {
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  type Catalog,
  type CollectionInfo,
  type SqlParameter,
  type SqlTypeName,
  CatalogIndex,
  entryWithOid,
} from '@themisdb/catalog';
import {
  chooseOverload,
  sqlError,
  types,
  untyped,
  type DeclaredType,
  type Overload,
} from '@themisdb/sql';
import type { BindContext, SqlSchema } from '../context.ts';
import {
  namesOf,
  nodeAs,
  resolveTypeName,
  walk,
  type ModifiedType,
  type MarkedCall,
  markedOverload,
} from '../tree.ts';
import type { Typed } from '../expressions/typed.ts';

const byRoutineName = new CatalogIndex(({ sql }) => sql?.routine && [sql.routine.name]);
const byTypeName = new CatalogIndex((entry) =>
  sqlKindOf(entry) === 'type' ? [sqlNameOf(entry)] : undefined,
);

/** The overloads of a name in all schemas. */
export function routinesNamed(
  catalog: Catalog,
  namespace: string,
  name: string,
): readonly CollectionInfo[] {
  return catalog.lookup(namespace, byRoutineName, name);
}

/** The overloads of a name, in the order of the schemas. */
export function routinesIn(
  catalog: Catalog,
  namespace: string,
  name: string,
  schemas: readonly string[],
): CollectionInfo[] {
  const all = routinesNamed(catalog, namespace, name);
  return schemas.flatMap((schema) => all.filter((each) => sqlSchemaOf(each) === schema));
}

export function routinesFor(
  { funcname, isStored }: MarkedCall,
  schema: SqlSchema,
): readonly CollectionInfo[] {
  const [name, qualifier] = namesOf(funcname).reverse();
  if (isStored === true && qualifier === undefined) return [];
  const oid = isStored && markedOverload(qualifier);
  if (oid === undefined) return schema.routines(name!, qualifier);
  const entry = entryWithOid(schema.catalog, schema.namespace, oid);
  return entry?.sql?.kind !== 'function' ? [] : [entry];
}

/** A compiled expression serves every writer, so the bodies in it must not depend on the session that happens to compile it. */
export function inBodyOf<Result>(
  entry: CollectionInfo,
  context: BindContext,
  work: () => Result,
): Result {
  const { searchPath } = entry.sql!.routine!;
  if (!context.isRowExpression || searchPath === undefined) return work();
  const { schema } = context;
  const schemas = [...searchPath, sqlSchemaOf(entry)];
  const restore = schema.overrideSearchPath?.(schemas);
  context.schema = {
    ...schema,
    searchPath: schemas,
    beforeCatalog: schemas.slice(0, Math.max(0, schemas.indexOf('pg_catalog'))),
    userType(name, qualifier, isStored) {
      if (qualifier === undefined) refuseNamesakes('type', name, context);
      return schema.userType(name, qualifier, isStored);
    },
  };
  try {
    return work();
  } finally {
    context.schema = schema;
    restore?.();
  }
}

/**
 * Call this where the body of `caller` is compiled into a table.
 * @throws 0A000 if PostgreSQL could resolve an unqualified name in it differently for some writer.
 */
export function mustHaveNoNamesake(
  kind: 'function' | 'type',
  name: string,
  caller: CollectionInfo,
  catalog: Catalog,
): void {
  const { searchPath, settings, name: callerName } = caller.sql!.routine!;
  if (
    searchPath === undefined ||
    settings?.some((each) => each.startsWith('search_path=')) === true
  )
    return;
  const index = kind === 'function' ? byRoutineName : byTypeName;
  const schemas = new Set(catalog.lookup(caller.namespace, index, name).map(sqlSchemaOf));
  const home = [...searchPath, sqlSchemaOf(caller)].find((each) => schemas.has(each));
  if (schemas.size < 2 || home === undefined) return;
  throw sqlError(
    '0A000',
    `several schemas have a ${kind} "${name}", but in the definition of a table, "${callerName}" cannot follow the writer's search path`,
    { hint: `Qualify the name in its body, or declare "${callerName}" with SET search_path.` },
  );
}

/** Call this for each unqualified name of a user's function or type. */
export function refuseNamesakes(
  kind: 'function' | 'type',
  name: string,
  { isRowExpression, inlining, schema }: BindContext,
): void {
  const caller = isRowExpression ? inlining.at(-1) : undefined;
  if (caller !== undefined) mustHaveNoNamesake(kind, name, caller, schema.catalog);
}

export function callsRoutine(tree: unknown, schema: SqlSchema): boolean {
  let found = false;
  walk(
    tree,
    (node) => !(found ||= 'FuncCall' in node && routinesFor(node.FuncCall, schema).length > 0),
  );
  return found;
}

export const isInput = ({ mode }: SqlParameter): boolean => mode !== 'out' && mode !== 'table';
export const isOutput = ({ mode }: SqlParameter): boolean => mode !== 'in' && mode !== 'variadic';

export function isPolymorphic({ schema, name }: SqlTypeName): boolean {
  return (
    schema === 'pg_catalog' &&
    /^any(element|array|nonarray|enum|compatible(array|nonarray)?)$/.test(name)
  );
}

/** Resolves a type of a signature that is not polymorphic. */
export function signatureType(
  { schema, name, isArray }: SqlTypeName,
  names: Pick<SqlSchema, 'userType'>,
): ModifiedType {
  return resolveTypeName(
    {
      names: [schema, name].map((sval) => ({ String: { sval } })),
      isStored: true,
      ...(isArray === true && { arrayBounds: [] }),
    },
    names,
  );
}

export function declaredType(type: SqlTypeName, schema: Pick<SqlSchema, 'userType'>): DeclaredType {
  return isPolymorphic(type)
    ? (type.name.replace('compatiblenonarray', 'compatible') as DeclaredType)
    : signatureType(type, schema).type;
}

export interface Match extends Overload {
  readonly entry: CollectionInfo;
  /** For each argument, the position of its parameter. */
  readonly positions: readonly number[];
  /** Whether the last arguments are the elements of a variadic array. */
  readonly isSpread: boolean;
}

/** @param names For each argument, its name in named notation. */
function tryMatch(
  entry: CollectionInfo,
  names: readonly (string | undefined)[],
  call: MarkedCall,
  schema: SqlSchema,
): Match | undefined {
  const { parameters } = entry.sql!.routine!;
  const wanted = parameters.filter((each) => call.isProcedure === true || isInput(each));
  const isSpread =
    wanted.at(-1)?.mode === 'variadic' &&
    call.func_variadic !== true &&
    names.length >= wanted.length;
  const taken = names.map((name, i) =>
    name === undefined
      ? wanted[isSpread ? Math.min(i, wanted.length - 1) : i]
      : wanted.find((each) => each.name === name),
  );
  if (
    taken.includes(undefined) ||
    (isSpread ? names.some(Boolean) : new Set(taken).size < taken.length)
  )
    return undefined;
  if (wanted.some((each) => !taken.includes(each) && each.default === undefined)) return undefined;
  const declared = taken.map((each) => {
    const type = declaredType(each!.type, schema);
    if (!isSpread || each!.mode !== 'variadic') return type;
    return typeof type !== 'string'
      ? type.element!
      : type === 'anyarray'
        ? 'anyelement'
        : 'anycompatible';
  });
  return { entry, declared, isSpread, positions: taken.map((each) => parameters.indexOf(each!)) };
}

/** Returns undefined if no function of a user fits, or a built-in one fits better. */
export function chooseRoutine(
  call: MarkedCall,
  given: readonly Typed[],
  schema: SqlSchema,
): Match | undefined {
  const { location } = call;
  const names = given.map((_, i) => nodeAs(call.args?.[i], 'NamedArgExpr')?.name);
  for (const [i, name] of names.entries()) {
    if (name === undefined && names[i - 1] !== undefined)
      throw sqlError('42601', 'positional argument cannot follow named argument', { location });
    if (name !== undefined && names.indexOf(name) < i)
      throw sqlError('42601', `argument name "${name}" used more than once`, { location });
  }
  const matches = routinesFor(call, schema).flatMap(
    (entry) => tryMatch(entry, names, call, schema) ?? [],
  );
  // Among those with the same types, an earlier schema goes first, then a matching domain, and then a fixed list.
  const rank = ({ entry, positions, isSpread }: Match): number =>
    1000 * matches.findIndex((each) => sqlSchemaOf(each.entry) === sqlSchemaOf(entry)) +
    Number(isSpread) -
    2 *
      positions.filter(
        (at, i) =>
          entry.sql!.routine!.parameters[at]!.type.name ===
          (given[i]!.declared ?? given[i]!.type).name,
      ).length;
  const visible = matches.filter(
    (own) =>
      !matches.some(
        (other) =>
          rank(other) < rank(own) && other.declared.every((type, i) => type === own.declared[i]),
      ),
  );
  const args = given.map(({ type }) =>
    type === untyped &&
    !visible.some(({ declared }) => declared.some((each) => typeof each === 'string'))
      ? types.unknown
      : type,
  );
  const [name, qualifier] = namesOf(call.funcname).reverse();
  return chooseOverload(
    name!,
    visible.map((match) => ({
      ...match,
      precedesCatalog: schema.beforeCatalog?.includes(sqlSchemaOf(match.entry)) === true,
    })),
    args,
    qualifier !== undefined || names.some(Boolean) ? undefined : schema.functions,
    location,
  );
}
