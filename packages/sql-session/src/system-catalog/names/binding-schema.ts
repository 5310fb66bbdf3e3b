import { quoteIdentifier } from '@themisdb/sql';
import { type SqlSchema } from '@themisdb/planner';
import type { SqlContext } from '@themisdb/sql';
import {
  type Catalog,
  type CollectionInfo,
  oidOfCollection,
  entryWithOid,
} from '@themisdb/catalog';
import { optionPair } from '../databases.ts';
import { sessionFunctions } from '../functions/functions.ts';
import { SessionCatalog, type RunningStatement } from '../session-catalog.ts';
import { systemTables } from '../tables/system-tables.ts';
import { awaitedFunctions, orderedFunctions } from '../functions/define-function.ts';

/** The context of a statement's routines, which is fixed when the statement starts. */
export type StatementContext = SqlContext & { readonly catalog: SessionCatalog };

export function contextOf(statement: RunningStatement): StatementContext {
  const { context } = statement.scope;
  const { timeZone, formats, nowMs, clockMs, random, randomBytes, charge, warn } = context;
  return {
    timeZone,
    formats,
    nowMs,
    clockMs,
    random,
    randomBytes,
    charge,
    warn,
    catalog: new SessionCatalog(statement.scope, statement, schemaOfStatement),
  };
}

export function bindingSchema(
  statement: RunningStatement,
  catalog: Catalog,
  context: StatementContext = contextOf(statement),
): SqlSchema {
  const names = context.catalog;
  const { searchPath, beforeCatalog, temporarySchema } = names.path;
  return {
    namespace: statement.scope.access.namespace,
    catalog,
    searchPath,
    beforeCatalog,
    temporarySchema,
    userType: (name, schema, isStored) => names.userType(name, schema, isStored),
    routines: (name, schema) => names.routines(name, schema),
    parseBody: (text) => statement.parser.parse(text),
    overrideSearchPath: (schemas) =>
      statement.scope.parameters.override([
        ['search_path', [...schemas.map((each) => quoteIdentifier(each)), 'pg_temp'].join(', ')],
      ]),
    asDefiner: (routine, work) => asDefiner(statement, catalog, routine, work),
    compileBody: (call, binder) =>
      statement.scope.engine.compileBody(call, binder, statement.scope),
    hasRoutines: (schema) => names.hasRoutines(schema),
    context,
    setting: (name) => statement.scope.setting(name),
    trustedTimeZone: () => statement.scope.parameters.common.trustedTimeZone,
    functions: sessionFunctions,
    awaitedFunctions,
    orderedFunctions,
    systemTable: (schema, name) =>
      schema === 'pg_catalog' && !name.startsWith('pg_')
        ? undefined
        : systemTables().get(`${schema}.${name}`)?.allColumns,
    oidOf: oidOfCollection,
    collectionOf: (oid) => entryWithOid(catalog, statement.scope.access.namespace, oid),
    parse: names.parse,
  };
}

function asDefiner<Result>(
  statement: RunningStatement,
  { reader }: Catalog,
  routine: CollectionInfo,
  work: (schema: SqlSchema) => Result | undefined,
): Result | undefined {
  if (reader === undefined) return undefined;
  const { roles, parameters } = statement.scope;
  const { settings } = routine.sql!.routine!;
  return roles.asOwnerOf(routine, () => {
    const restore = settings && parameters.override(settings.map(optionPair));
    try {
      const running = { ...statement, principal: roles.current };
      const context = contextOf(running);
      // With several schemas, each call has to ask whether a new object has taken over a name.
      if (context.catalog.path.fallbacks.length > 0) return undefined;
      return work(bindingSchema(running, reader.ofDefiner(routine), context));
    } finally {
      restore?.();
    }
  }) as Result | undefined;
}

function schemaOfStatement(statement: RunningStatement): SqlSchema {
  return bindingSchema(statement, statement.transaction?.catalog ?? statement.scope.access.catalog);
}
