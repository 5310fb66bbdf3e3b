import { assert, unlessAborted, type Value } from '@themisdb/base';
import {
  mustName,
  sqlObjects,
  sqlParameters,
  withBytes,
  type SqlResponse,
  themisError,
} from '@themisdb/protocol';
import type { QueryOptions, QueryRequest, QueryRun } from '@themisdb/query';
import { retryOnConflict, validatedError, type Transaction } from '@themisdb/storage';
import type { CollectionSpec } from '@themisdb/catalog';
import { sqlError } from '@themisdb/sql';
import { actingAs, unrestricted } from '../access/principal.ts';
import { embeddedCaller } from '../access/caller.ts';
import { followChanges } from '../changes/changes.ts';
import { Collections, type CreateOptions } from '../collections/collections.ts';
import { Graphs } from '../graphs/graphs.ts';
import type { OpenDatabase } from '../session/open-database.ts';
import { TimeSeries } from '../series/time-series.ts';
import { Session } from '../session/session.ts';
import { makeCollection, makeEntityOperations, type Alter } from './embedded-collection.ts';
import { makeQueryResult } from './query-result.ts';
import type { AqlText, Database, DatabaseTransaction } from './types.ts';
import { toParams, toValue } from './values.ts';
import { LiveQueries } from '../live/live-queries.ts';
import { LiveStream } from '../live/live-stream.ts';
import { querySource, type LiveSource, type RunSql } from '../live/sources.ts';
import { followLive } from './embedded-live.ts';
import { requestOf, startQuery } from '../queries/run-query.ts';
import type { ClientTransaction } from '../session/client-transaction.ts';
import { bufferedRun, type BufferedRun } from './buffered-run.ts';
import { mustSupport } from './options.ts';

const queryOptions = {
  fullCount: true,
  maxRuntime: true,
  maxRuntimeMs: true,
  memoryLimit: true,
  maxRows: true,
  failOnWarning: true,
  signedZeros: true,
  maxWarningCount: true,
  batchSize: true,
  profile: true,
  cache: true,
  asOf: true,
  isolation: true,
  optimizer: true,
} as const;

export interface SqlRunner {
  readonly run: RunSql;
  readonly alter: Alter;
}

/**
 * Creates the embedded API for one namespace of an open database. Its operations have every permission. Its results
 * share objects with the engine and must not be modified, so `open()` passes on copies.
 *
 * @param runSql Implements `sql`. Internal callers that use no SQL omit it.
 */
export function makeDatabase(
  open: OpenDatabase,
  namespace: string,
  runSql?: SqlRunner,
  live: LiveQueries = new LiveQueries(open),
): Database {
  mustName(namespace, 'namespace');
  const session = new Session(open, embeddedCaller(namespace, unrestricted));
  return {
    namespace,
    inNamespace: (name) => makeDatabase(open, name, runSql, live),
    query: (query, params, options) =>
      makeQueryResult<never>(executeQuery(session, query, params, options)),
    sql: (...args) => startSql(runSql, session, ...args),
    explain(query, params) {
      open.mustBeOpen();
      return open.queries.explain({ ...textOf(query, params), namespace });
    },
    collection: <T extends object>(name: string) => makeCollection<T>(session, name, runSql?.alter),
    collections: () => new Collections(session).list(),
    async createCollection<T extends object>(spec: CollectionSpec, options?: CreateOptions) {
      mustSupport(options, { ifNotExists: true });
      await new Collections(session).create(spec, options);
      return makeCollection<T>(session, spec.name, runSql?.alter);
    },
    colocate: () => new Collections(session).setColocated(true),
    dropNamespace: () => new Collections(session).dropAll(),
    graphs: () => new Graphs(session).list(),
    createGraph: async (spec) => (await new Graphs(session).create(spec)).graph,
    dropGraph: (name) => new Graphs(session).drop(name),
    tsPut: async (request) => (await new TimeSeries(session).put(request)).value,
    tsQuery: async (request) => (await new TimeSeries(session).query(request)).series,
    tsAggregate: async (request) => (await new TimeSeries(session).aggregate(request)).series,
    async transaction(work, given = {}) {
      mustSupport(given, { isolation: true, readOnly: true, attemptsMax: true, signal: true });
      const { signal } = given;
      const caller = embeddedCaller(namespace, unrestricted, signal);
      const check = (): void => signal?.throwIfAborted();
      const options = { ...given, check, signal: () => signal };
      return await retryOnConflict(session, options, async (begin) => {
        const client: ClientTransaction = {
          owner: caller,
          isolation: given.isolation,
          sql: undefined,
        };
        const inside = new Session(open, caller, begin(options), client);
        try {
          // The callback can wait for anything, and must not keep its locks once the signal has aborted.
          const result = await unlessAborted(work(operationsIn(inside, client, runSql)), signal);
          await inside.inTurn((transaction, { sql }) => {
            check();
            return sql?.commit(caller, () => transaction.commit()) ?? transaction.commit();
          });
          return result;
        } catch (error) {
          // The reads must be validated before the SQL session rolls them back.
          throw client.sql === undefined ? error : await validatedError(inside.joined!, error);
        } finally {
          client.sql?.close();
        }
      });
    },
    changes(options = {}) {
      mustSupport(options, { after: true, collection: true, previous: true, signal: true });
      const { after, collection, previous, signal } = options;
      open.mustBeOpen();
      return followChanges(session, { after, collection, previous, signal });
    },
    live(given, more, options = {}) {
      mustSupport(options, {
        language: true,
        signal: true,
        role: true,
        refreshMs: true,
        notation: true,
        settings: true,
      });
      const { language, signal, role, refreshMs, notation, settings } = options;
      const source = (): LiveSource => {
        if (role !== undefined && !open.privileges.directory.roles().has(role))
          throw sqlError('22023', `role "${role}" does not exist`);
        const { query, params } =
          typeof given === 'string'
            ? { query: given, params: more }
            : { query: given.query, params: Object.assign({}, given.params, more) };
        const values = Array.isArray(params)
          ? parametersOf(params)
          : { params: params && toValue(params, 'params') };
        return querySource(
          { query, language, notation, settings, refresh_ms: refreshMs, ...values },
          runSql!.run,
        );
      };
      const principal = role === undefined ? unrestricted : actingAs(unrestricted, role);
      return followLive(
        new LiveStream(live, { namespace, principal }),
        source,
        open.closing,
        signal,
      );
    },
    async checkpoint() {
      open.mustBeOpen();
      await open.store.checkpoint();
    },
    close: () => open.close(),
  };
}

/** SQL can change the role, the settings and the schema, so no query of the transaction is left running across a statement. */
function operationsIn(
  session: Session,
  client: ClientTransaction,
  runSql: SqlRunner | undefined,
): DatabaseTransaction {
  let running: BufferedRun[] = [];
  let hasSql = false;
  const materialize = async (): Promise<void> => {
    for (const each of running.splice(0)) await each.materialize();
  };
  return {
    collection: <T extends object>(name: string) => makeEntityOperations<T>(session, name),
    query: (query, params, options) =>
      makeQueryResult<never>(
        session.read(async (transaction) => {
          const buffered = bufferedRun(
            await executeQuery(session, query, params, options, transaction),
          );
          running = [...running.filter(({ run }) => run.state === 'running'), buffered];
          if (client.sql !== undefined) await materialize();
          return buffered.run;
        }),
      ),
    sql(...args) {
      // If the transaction has ended, the statement reports that.
      if (!hasSql) session.inTurn(materialize).catch(() => undefined);
      hasSql = true;
      return startSql(runSql, session, ...args);
    },
  };
}

async function executeQuery(
  session: Session,
  query: string | AqlText,
  params: Readonly<Record<string, unknown>> | undefined,
  options: QueryOptions | undefined,
  transaction?: Transaction,
): Promise<QueryRun> {
  const { database } = session;
  database.mustBeOpen();
  mustSupport(options, queryOptions);
  const request = requestOf(session, { ...textOf(query, params), options });
  if (transaction !== undefined) return await database.queries.execute({ ...request, transaction });
  const parsing = database.queries.preparse(request);
  if (parsing !== undefined) await parsing;
  return await startQuery(session, request);
}

async function startSql(
  runSql: SqlRunner | undefined,
  session: Session,
  text: string,
  given: readonly unknown[] = [],
  options?: object,
): Promise<SqlResponse<never>> {
  mustSupport(options, {});
  if (typeof text !== 'string' || !Array.isArray(given))
    throw themisError('INVALID_FIELD', {
      message: 'sql() takes a text, and an array with the values of $1, $2 and so on',
    });
  assert(runSql !== undefined, 'the database was created without SQL');
  session.database.mustBeOpen();
  const { params, types } = parametersOf(given);
  const response = withBytes(await runSql.run(session, text, params, { types }));
  const { columns, row_count, command_tag, notices } = response;
  return { columns, rows: sqlObjects(response) as never[], row_count, command_tag, notices };
}

function parametersOf(given: readonly unknown[]): { params: Value[]; types: string[] } {
  const { params, types } = sqlParameters(given);
  const valueOf = (value: unknown, i: number): Value =>
    typeof value === 'number' ? toValue(value) : toValue(value, `$${i + 1}`);
  return { params: params.map(valueOf), types };
}

function textOf(
  query: string | AqlText,
  params: Readonly<Record<string, unknown>> | undefined,
): Pick<QueryRequest, 'text' | 'params'> {
  if (typeof query === 'string') return { text: query, params: toParams(params) };
  return { text: query.query, params: toParams({ ...query.params, ...params }) };
}
