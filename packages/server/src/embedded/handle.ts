import { setMaxListeners } from 'node:events';
import type { Value } from '@themisdb/base';
import { databaseNameOf } from '@themisdb/catalog';
import {
  makeQueryResult,
  runningQuery,
  type Database,
  type DatabaseTransaction,
  type RunningQuery,
} from '@themisdb/database';
import {
  isOrmQuery,
  mustName,
  optionsOfOrm,
  plainParameters,
  requestToken,
  resultOfOrm,
  statementOfOrm,
  themisError,
  type OrmQuery,
  type SqlResponse,
} from '@themisdb/protocol';
import {
  collectionMethods,
  databaseMethods,
  type Backend,
  type Call,
  type Operations,
  type QueryCursor,
} from '../sharing/backend.ts';
import { isPlain } from '../sharing/encoding.ts';
import type { Connections } from './connections.ts';
import type { Lifetime } from './lifetime.ts';
import { liveInOrmSession } from './orm-live.ts';
import { makeMount } from './mount.ts';
import { guardRepetition, outsideOperations, refuseIfRepeated } from './repeated-calls.ts';
import type { EmbeddedCollection, EmbeddedDatabase, OrmLiveOptions, SqlListener } from './types.ts';

/** A database that is open in this process. Every `open` of its folder returns another handle of it. */
export interface Instance {
  readonly backend: Backend;
  readonly lifetime: Lifetime;
  readonly connections: Connections;
  saveImage(): Promise<Uint8Array>;
  close(): Promise<void>;
}

/** The result of one `open`, with the handles of its other namespaces. */
interface Opening {
  readonly instance: Instance;
  readonly closed: AbortSignal;
  readonly ports: Set<SqlListener>;
  close(): Promise<void>;
}

/** @param release Called once, when the handle is closed. */
export function makeHandle(
  instance: Instance,
  namespace: string,
  release: () => Promise<void>,
): EmbeddedDatabase {
  const controller = new AbortController();
  const ports = new Set<SqlListener>();
  let closing: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    controller.abort(themisError('SHUTTING_DOWN', { message: 'the database is closed' }));
    try {
      await release();
    } finally {
      await Promise.all([...ports].map((port) => port.close()));
    }
  };
  setMaxListeners(0, controller.signal);
  return inNamespace(namespace, {
    instance,
    ports,
    closed: controller.signal,
    close: () => (closing ??= instance.lifetime.during(close())),
  });
}

function inNamespace(namespace: string, opening: Opening): EmbeddedDatabase {
  mustName(namespace, 'namespace');
  const { instance, closed, ports } = opening;
  const { backend, lifetime, connections } = instance;
  const run = <Result>(work: () => Promise<Result>): Promise<Result> =>
    closed.aborted ? Promise.reject(closed.reason as Error) : lifetime.during(work());

  const apiOf = (operations: Operations) => {
    const call = (request: Call): Promise<never> =>
      run(() => callWithPlainParameters(operations, request)).then(
        request.method === 'sql' ? ownSqlResult : copyOf,
      ) as Promise<never>;
    const methods = <Name extends Call['method']>(
      names: Readonly<Record<Name, unknown>>,
      collection?: string,
    ): Record<Name, (...args: unknown[]) => Promise<never>> =>
      Object.fromEntries(
        Object.keys(names).map((method) => [
          method,
          (...args: unknown[]) => call({ collection, method, args } as Call),
        ]),
      ) as never;
    const query: DatabaseTransaction['query'] = (...args) =>
      makeQueryResult(run(() => operations.query(...args)).then((it) => queryOf(it, lifetime)));
    return { methods, query };
  };

  const transactionOf = (operations: Operations): DatabaseTransaction => {
    const { methods, query } = apiOf(operations);
    return { ...methods({ sql: true }), query, collection: (name) => methods(entityMethods, name) };
  };

  const { methods, query } = apiOf(outsideOperations(backend, namespace));
  const { createCollection, ...others } = methods(databaseMethods);
  const collection = <T extends object>(name: string): EmbeddedCollection<T> => ({
    name,
    ...methods(collectionMethods, mustBeText(name)),
  });
  return {
    ...others,
    namespace,
    query,
    collection,
    inNamespace: (name) => inNamespace(name, opening),
    async createCollection(spec, ...more) {
      await createCollection(spec, ...more);
      return collection(spec.name);
    },
    transaction: <Result>(work: (tx: DatabaseTransaction) => Promise<Result>, options = {}) =>
      run(async () => {
        if (!('readOnly' in options && options.readOnly)) refuseIfRepeated(backend, 'transaction');
        const guarded = guardRepetition(backend, (inside) => work(transactionOf(inside)));
        return (await backend.transaction(namespace, guarded, options)) as Result;
      }),
    live(given: unknown, second?: unknown, third?: unknown) {
      if (isOrmQuery(given)) return followOrm(opening, given, optionsOfOrm(second, third));
      const [text, params, options = {}] = [given, second, third] as Parameters<Database['live']>;
      return follow(opening, options.signal, (signal) =>
        backend.live(namespace, text, plainIfList(params!), { ...options, signal }),
      );
    },
    changes: (options = {}) =>
      follow(opening, options.signal, (signal) =>
        backend.changes(namespace, { ...options, signal }),
      ),
    pgConfig: (...role) => connections.pgConfig(databaseNameOf(namespace), role, closed),
    tokenFor: (options) => requestToken(options, others.sql),
    mount: (path) => makeMount(path, () => connections.connectMounted(closed)),
    listen: (options) =>
      run(async () => {
        const port = await connections.listen(databaseNameOf(namespace), options);
        ports.add(port);
        if (closed.aborted) await port.close();
        closed.throwIfAborted();
        return port;
      }),
    saveImage: () => run(() => instance.saveImage()),
    close: () => opening.close(),
  };
}

const entityMethods = {
  get: true,
  getMany: true,
  insert: true,
  put: true,
  replace: true,
  patch: true,
  delete: true,
  count: true,
} as const;

function callWithPlainParameters(operations: Operations, request: Call): Promise<unknown> {
  try {
    const { method, args } = request;
    return operations.call(
      method === 'sql' ? { ...request, args: args.map(plainIfList) } : request,
    );
  } catch (error) {
    return Promise.reject(error as Error);
  }
}

/** The parameters of SQL are a list. The engine refuses whatever else a caller has given. */
function plainIfList<Given>(given: Given): Given {
  return Array.isArray(given) ? (plainParameters(given) as Given) : given;
}

function mustBeText(name: string): string {
  if (typeof name === 'string') return name;
  throw themisError('INVALID_FIELD', { message: 'collection() needs the name of a collection' });
}

function queryOf(cursor: QueryCursor, lifetime: Lifetime): RunningQuery {
  return runningQuery(() => copyOf(cursor.facts()), {
    next: () => lifetime.during(cursor.next()).then(copyOf<Value[] | undefined>),
    kill: () => cursor.kill(),
    close: () => lifetime.during(cursor.close()),
  });
}

function followOrm(
  opening: Opening,
  query: OrmQuery<unknown>,
  options: OrmLiveOptions,
): AsyncIterableIterator<never> {
  const { text, params } = statementOfOrm(query);
  const statement = { text, params: plainParameters(params) };
  const start = (signal: AbortSignal): AsyncIterable<unknown> =>
    liveInOrmSession(opening.instance.backend, query, statement, { ...options, signal });
  return follow(opening, options.signal, start, (rows) => resultOfOrm(query, rows as unknown[]));
}

/** A subscription that ends with the handle, with its signal, or at once when its reader leaves. */
function follow(
  { closed, instance }: Opening,
  signal: AbortSignal | undefined,
  start: (signal: AbortSignal) => AsyncIterable<unknown>,
  convert: (item: unknown) => unknown = copyOf,
): AsyncIterableIterator<never> {
  const end = new AbortController();
  const abort = (): void => end.abort();
  async function* copies(): AsyncGenerator<never, void> {
    closed.throwIfAborted();
    if (signal?.aborted === true) return;
    for (const each of [closed, signal]) each?.addEventListener('abort', abort);
    try {
      for await (const item of start(end.signal)) yield convert(item) as never;
    } catch (error) {
      if (!end.signal.aborted) throw error;
    } finally {
      for (const each of [closed, signal]) each?.removeEventListener('abort', abort);
    }
  }
  const items = instance.lifetime.stepsOf(copies());
  const finish = items.return.bind(items);
  // A generator would first wait for the next item.
  items.return = () => (abort(), finish());
  return items;
}

/**
 * The engine shares constants, cached results, stored documents and definitions among its callers. So every result is copied
 * into ordinary objects, which belong to the caller.
 */
function copyOf<Result>(result: Result): Result {
  if (typeof result !== 'object' || result === null) return result;
  if (Array.isArray(result)) return result.map(copyOf) as Result;
  if (result instanceof Uint8Array) return new Uint8Array(result) as Result;
  if (!isPlain(result)) return result;
  return withOwnMembers({ ...result } as Record<string, unknown>) as Result;
}

function withOwnMembers(object: Record<string, unknown>): object {
  for (const name in object) {
    const member = object[name];
    if (typeof member === 'object' && Object.hasOwn(object, name)) object[name] = copyOf(member);
  }
  return object;
}

/** The objects of the response and of its rows have been made for this caller, unlike the values in them. */
function ownSqlResult(result: unknown): unknown {
  const { columns, notices, rows } = result as SqlResponse<Record<string, unknown>>;
  for (const row of rows) withOwnMembers(row);
  return Object.assign(result as object, { columns: copyOf(columns), notices: copyOf(notices) });
}
