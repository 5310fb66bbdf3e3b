import { assert } from '@themisdb/base';
import { mustName, sqlObjects, type SqlResponse } from '@themisdb/protocol';
import type { QueryOptions, QueryRequest } from '@themisdb/query';
import { runTransaction } from '@themisdb/storage';
import type { CollectionSpec } from '@themisdb/catalog';
import { unrestricted } from '../access/principal.ts';
import { embeddedCaller } from '../access/caller.ts';
import { followChanges } from '../changes/changes.ts';
import { Collections, type CreateOptions } from '../collections/collections.ts';
import { Graphs } from '../graphs/graphs.ts';
import type { OpenDatabase } from '../session/open-database.ts';
import { TimeSeries } from '../series/time-series.ts';
import { Session } from '../session/session.ts';
import { makeCollection, makeEntityOperations, type Alter } from './embedded-collection.ts';
import { makeQueryResult } from './query-result.ts';
import type { AqlText, Database, QueryResult } from './types.ts';
import { toParams, toValue } from './values.ts';
import { LiveQueries } from '../live/live-queries.ts';
import { LiveStream } from '../live/live-stream.ts';
import { querySource, type LiveSource, type RunSql } from '../live/sources.ts';
import { followLive } from './embedded-live.ts';

export interface SqlRunner {
  readonly run: RunSql;
  readonly alter: Alter;
}

/**
 * Creates the embedded API for one namespace of an open database. Its operations have every permission.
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
    query: (query, params, options) => startQuery(session, query, params, options),
    sql: (text, params) => startSql(runSql, session, text, params),
    explain(query, params) {
      open.mustBeOpen();
      return open.queries.explain({ ...requestOf(query, params), namespace });
    },
    collection: <T extends object>(name: string) => makeCollection<T>(session, name, runSql?.alter),
    collections: () => new Collections(session).list(),
    async createCollection<T extends object>(spec: CollectionSpec, options?: CreateOptions) {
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
    async transaction(work, options = {}) {
      const { signal, ...begin } = options;
      const check = (): void => signal?.throwIfAborted();
      const run = { check, signal: () => signal, ...begin };
      const { result } = await runTransaction(session, run, (transaction) => {
        const inside = session.within(transaction);
        return work({
          collection: <T extends object>(name: string) => makeEntityOperations<T>(inside, name),
          query: (query, params, queryOptions) => startQuery(inside, query, params, queryOptions),
          sql: (text, params) => startSql(runSql, inside, text, params),
        });
      });
      return result;
    },
    changes({ after, collection, previous, signal } = {}) {
      open.mustBeOpen();
      return followChanges(session, { after, collection, previous, signal });
    },
    live(given, more, { language, signal } = {}) {
      const source = (): LiveSource => {
        const { query, params } =
          typeof given === 'string'
            ? { query: given, params: more }
            : { query: given.query, params: Object.assign({}, given.params, more) };
        return querySource(
          { query, language, params: params && toValue(params, 'params') },
          runSql!.run,
        );
      };
      return followLive(new LiveStream(live, session.caller), source, open.closing, signal);
    },
    async checkpoint() {
      open.mustBeOpen();
      await open.store.checkpoint();
    },
    close: () => open.close(),
  };
}

function startQuery(
  { database, namespace, joined: transaction, authorize }: Session,
  query: string | AqlText,
  params: Readonly<Record<string, unknown>> | undefined,
  options: QueryOptions | undefined,
): QueryResult<never> {
  const started = (async () => {
    database.mustBeOpen();
    const request = {
      ...requestOf(query, params),
      namespace,
      options,
      transaction,
      authorize,
    };
    return database.queries.execute(request);
  })();
  return makeQueryResult<never>(started);
}

async function startSql(
  runSql: SqlRunner | undefined,
  session: Session,
  text: string,
  given: readonly unknown[] = [],
): Promise<SqlResponse<never>> {
  assert(runSql !== undefined, 'the database was created without SQL');
  session.database.mustBeOpen();
  const params = given.map((value, i) => toValue(value, `$${i + 1}`));
  const response = await runSql.run(session, text, params);
  return { ...response, rows: sqlObjects(response) as never[] };
}

function requestOf(
  query: string | AqlText,
  params: Readonly<Record<string, unknown>> | undefined,
): Pick<QueryRequest, 'text' | 'params'> {
  if (typeof query === 'string') return { text: query, params: toParams(params) };
  return { text: query.query, params: toParams({ ...query.params, ...params }) };
}
