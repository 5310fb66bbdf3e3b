import type { SqlSchema } from '@themisdb/query';
import type { SqlContext } from '@themisdb/sql';
import type { Catalog } from '@themisdb/storage';
import { awaitedFunctions, sessionFunctions } from './functions.ts';
import { oidOfCollection } from './relations.ts';
import { SessionCatalog, type RunningStatement } from './session-catalog.ts';
import { systemTables } from './system-tables.ts';

/** The context of a statement's routines, which is fixed when the statement starts. */
export function contextOf(
  statement: RunningStatement,
): SqlContext & { readonly catalog: SessionCatalog } {
  const { context, session } = statement.scope;
  const { timeZone, nowMs, clockMs, random, charge } = context;
  return {
    timeZone,
    nowMs,
    clockMs,
    random,
    charge,
    catalog: new SessionCatalog(session, statement),
  };
}

export function bindingSchema(
  statement: RunningStatement,
  catalog: Catalog,
  context: SqlContext = contextOf(statement),
): SqlSchema {
  return {
    namespace: statement.scope.session.namespace,
    catalog,
    context,
    functions: sessionFunctions,
    awaitedFunctions,
    systemTable: (schema, name) =>
      schema === 'pg_catalog' && !name.startsWith('pg_')
        ? undefined
        : systemTables().get(`${schema}.${name}`)?.columns,
    oidOf: oidOfCollection,
    parse: (text) => statement.parser.parse(text)[0]!.tree,
  };
}
