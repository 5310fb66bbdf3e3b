import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Value } from '@themisdb/base';
import type {
  ChangesOptions,
  Collection,
  Database,
  DatabaseTransaction,
  QueryFacts,
  RunningQuery,
  TransactOptions,
} from '@themisdb/database';
import type { Change, ChangeFeed, ResumeToken } from '@themisdb/storage';
import type { LocalClient } from '../contract/local-clients.ts';
import { loginTimeoutMs } from '../postgres/startup.ts';

/**
 * The embedded API in a form that can be sent to another process. The engine of this process implements it, and so does the
 * connection to the owner of a folder.
 */
export interface Backend {
  operations(namespace: string): Operations;
  transaction(namespace: string, work: Work, options: TransactOptions): Promise<unknown>;
  live(
    namespace: string,
    query: LiveArguments[0],
    params: NonNullable<LiveArguments[1]>,
    options: NonNullable<LiveArguments[2]>,
  ): AsyncIterable<unknown>;
  changes(namespace: string, options: ChangesOptions): AsyncIterable<Change>;
  changesEnd(): Promise<ResumeToken>;
  /** Serves a connection until it ends. */
  accept(stream: Duplex, client: LocalClient): void;
}

type LiveArguments = Parameters<Database['live']>;

/** The operations on a namespace, within a transaction or outside of one. */
export interface Operations {
  call(call: Call): Promise<unknown>;
  query(...args: Parameters<Database['query']>): Promise<QueryCursor>;
}

export type Work = (transaction: Operations) => Promise<unknown>;

export type Call = { readonly args: readonly unknown[] } & (
  | { readonly method: DatabaseMethod; readonly collection?: undefined }
  | { readonly method: CollectionMethod; readonly collection: string }
);

export interface QueryCursor extends Pick<RunningQuery, 'kill' | 'close'> {
  facts(): QueryFacts;
  next(): Promise<Value[] | undefined>;
}

type DatabaseMethod = Exclude<
  keyof Database,
  | 'namespace'
  | 'inNamespace'
  | 'collection'
  | 'query'
  | 'transaction'
  | 'live'
  | 'changes'
  | 'close'
>;
type CollectionMethod = Exclude<keyof Collection, 'name'>;
type Effect = 'reads' | 'may write';

/** The compiler keeps these two lists complete. */
export const databaseMethods: Readonly<Record<DatabaseMethod, Effect>> = {
  sql: 'may write',
  explain: 'reads',
  collections: 'reads',
  createCollection: 'may write',
  colocate: 'may write',
  dropNamespace: 'may write',
  graphs: 'reads',
  createGraph: 'may write',
  dropGraph: 'may write',
  tsPut: 'may write',
  tsQuery: 'reads',
  tsAggregate: 'reads',
  checkpoint: 'reads',
};

export const collectionMethods: Readonly<Record<CollectionMethod, Effect>> = {
  get: 'reads',
  getMany: 'reads',
  count: 'reads',
  info: 'reads',
  insert: 'may write',
  insertMany: 'may write',
  put: 'may write',
  replace: 'may write',
  patch: 'may write',
  delete: 'may write',
  createIndex: 'may write',
  dropIndex: 'may write',
  alter: 'may write',
  truncate: 'may write',
  drop: 'may write',
};

export function onlyReads({ collection, method }: Call): boolean {
  return (
    (collection === undefined ? databaseMethods[method] : collectionMethods[method]) === 'reads'
  );
}

/** Asks the planner, and does not run the query. */
export async function queryModifies(
  operations: Operations,
  [query, params]: Parameters<Database['query']>,
): Promise<boolean> {
  const plan = await operations.call({ method: 'explain', args: [query, params] });
  return (plan as ReturnType<Database['explain']>).modifies;
}

interface Protocols {
  postgres(stream: Duplex, client: LocalClient): void;
  http(socket: Socket, client: LocalClient): void;
}

/** The backend of a database in this process. Its results can share objects with the engine's caches. */
export function localBackend(
  database: Database,
  feed: Pick<ChangeFeed, 'changesEnd'>,
  protocols: Protocols,
): Backend {
  const namespaces = new Map<string, Database>();
  const inNamespace = (name: string): Database =>
    namespaces.get(name) ?? namespaces.set(name, database.inNamespace(name)).get(name)!;
  const operations = new Map<string, Operations>();
  return {
    operations: (name) =>
      operations.get(name) ?? operations.set(name, operationsOf(inNamespace(name))).get(name)!,
    transaction: (namespace, work, options) =>
      inNamespace(namespace).transaction((inside) => work(operationsOf(inside)), options),
    live: (namespace, ...args) => inNamespace(namespace).live(...args),
    changes: (namespace, options) => inNamespace(namespace).changes(options),
    changesEnd: () => feed.changesEnd(),
    accept(stream, client) {
      if (client.password === undefined) protocols.postgres(stream, client);
      else byFirstByte(stream as Socket, client, protocols);
    },
  };
}

/** Like the port of a server, one of `listen()` serves all protocols. Only PostgreSQL's begins with the byte 0. */
function byFirstByte(socket: Socket, client: LocalClient, protocols: Protocols): void {
  const destroy = (): void => void socket.destroy();
  socket.on('error', destroy).on('end', destroy).setTimeout(loginTimeoutMs, destroy);
  socket.once('data', (chunk: Buffer) => {
    socket.off('end', destroy).off('timeout', destroy).setTimeout(0);
    socket.pause().unshift(chunk);
    protocols[chunk[0] === 0 ? 'postgres' : 'http'](socket, client);
  });
  socket.resume();
}

function operationsOf(api: DatabaseTransaction): Operations {
  return {
    call({ collection, method, args }) {
      try {
        const target: object = collection === undefined ? api : api.collection(collection);
        const run = Reflect.get(target, method) as (...args: readonly unknown[]) => unknown;
        const result = Promise.resolve(run(...args));
        // The caller makes its own handle of a new collection.
        return method === 'createCollection' ? result.then(() => undefined) : result;
      } catch (error) {
        return Promise.reject(error as Error);
      }
    },
    async query(...args) {
      const run = await api.query(...args).run();
      return {
        facts() {
          const { state, stats, warnings, fullCount, profile, commitTimestamp } = run;
          return { state, stats, warnings, fullCount, profile, commitTimestamp };
        },
        next: async () => await run.next(),
        kill: () => run.kill(),
        close: () => run.close(),
      };
    },
  };
}
