import React, { useEffect, useRef, useState } from 'react';
import { isOrmQuery, optionsOfOrm, statementOfOrm, type OrmQuery } from '@themisdb/protocol';
import type { RowsOf } from './aql-tag.ts';
import type { ThemisClient } from './client.ts';
import { stringifyJson } from './json.ts';
import type { LiveOptions } from './live-query.ts';
import { LiveView, type LiveStatus, type Subscribe, type ViewState } from './live-view.ts';

export type { LiveStatus };

export interface LiveState<Result> {
  /** Until the first result of a query arrives, `initialRows` or the rows of the previous query. Undefined after an error. */
  readonly rows?: Result | undefined;
  /** Unless it is `live`, the rows may be out of date. Without a query, it is `ended`. */
  readonly status: LiveStatus;
  /** The error that has ended the subscription. */
  readonly error?: Error;
  /**
   * Runs a write, and shows `update(rows)` until a result contains that write, or until it fails. Other changes wait for as
   * long as the write runs. Settles like `write`.
   *
   * @param update - Must return new rows, and leave the given ones unchanged.
   */
  readonly optimistic: <Outcome>(
    write: () => PromiseLike<Outcome>,
    update: (rows: Result) => Result,
  ) => Promise<Outcome>;
}

export interface LiveHookOptions<Result> extends Pick<LiveOptions, 'refreshMs'> {
  /** The rows that a server has rendered for the component's first query. */
  readonly initialRows?: Result | undefined;
}

type Client = Pick<ThemisClient, 'live'>;
type Params = Readonly<Record<string, unknown>> | readonly unknown[];

/**
 * Subscribes to an AQL or SQL query while the component is mounted. It subscribes again when the query or the values
 * of its parameters change, keeps the previous rows meanwhile, and keeps reconnecting while the server is unavailable.
 *
 * @param query - The query, or undefined for no subscription.
 * @example
 * ```ts
 * const { rows, error } = useLiveQuery(client, 'SELECT * FROM messages WHERE room = $1', [room]);
 * ```
 */
export function useLiveQuery<Row = unknown>(
  client: Client,
  query: string | RowsOf<Row> | undefined,
  params?: Params,
  options?: LiveHookOptions<Row[]>,
): LiveState<Row[]>;
/** For a query of Drizzle or Kysely, `rows` is what awaiting it yields. */
export function useLiveQuery<Result>(
  client: Client,
  query: OrmQuery<Result> | undefined,
  options?: LiveHookOptions<NoInfer<Result>>,
): LiveState<Result>;
export function useLiveQuery(
  client: Client,
  query: string | RowsOf<unknown> | OrmQuery<unknown> | undefined,
  second?: unknown,
  third?: LiveHookOptions<unknown>,
  // oxlint-disable-next-line no-explicit-any -- `optimistic` both takes and returns rows, so `unknown` fits neither overload.
): LiveState<any> {
  const { initialRows, refreshMs } = isOrmQuery(query)
    ? optionsOfOrm<LiveHookOptions<unknown>>(second, third)
    : (third ?? {});
  const key = stringifyJson([statementOf(query, second), refreshMs]);
  const status = query === undefined ? 'ended' : 'connecting';
  if (isRenderedByAnotherReact()) return { rows: initialRows, status, optimistic: justWrite };
  const [firstClient] = useState(client);
  const [last, setLast] = useState<{ client: object; key: string; state: ViewState<unknown> }>();
  const view = useRef<LiveView<unknown> | undefined>(undefined);
  const [optimistic] = useState(
    (): LiveState<unknown>['optimistic'] => (write, update) =>
      view.current?.optimistic(write, update) ?? justWrite(write),
  );
  // Another client can be another user, who must not see these rows.
  const before = last ?? { client: firstClient, state: { rows: initialRows } };
  const keptRows = query !== undefined && before.client === client ? before.state.rows : undefined;
  useEffect(() => {
    if (query === undefined) return undefined;
    const subscribe: Subscribe<unknown> = (given) => {
      const options = { ...given, refreshMs };
      return isOrmQuery(query)
        ? client.live(query, options)
        : client.live(query, second as Params | undefined, options);
    };
    const own = new LiveView(subscribe, (state) => setLast({ client, key, state }), keptRows);
    view.current = own;
    return () => {
      own.close();
      // If the same query comes back, its old rows are no longer live.
      setLast((shown) => shown && { ...shown, key: '' });
    };
    // The key stands for the query and its parameters, which are new objects in each render.
  }, [client, key]);
  const isCurrent = last?.client === client && last.key === key;
  return { ...(isCurrent ? last.state : { rows: keptRows, status }), optimistic };
}

const justWrite = async <Outcome>(write: () => PromiseLike<Outcome>): Promise<Outcome> =>
  await write();

/** Where React 19 and React 18 keep the dispatcher of hooks, which is null unless they are rendering. */
interface ReactInternals {
  readonly __CLIENT_INTERNALS_DO_NOT_USE_OR_WARN_USERS_THEY_CANNOT_UPGRADE?: {
    readonly H: unknown;
  };
  readonly __SECRET_INTERNALS_DO_NOT_USE_OR_YOU_WILL_BE_FIRED?: {
    readonly ReactCurrentDispatcher?: { readonly current: unknown };
  };
}

/**
 * The server of Next.js renders with a copy of React of its own, whereas this package, which must not be bundled there, gets
 * the one in node_modules. Hooks of that one would throw. A server needs none, because it only renders the initial rows.
 */
function isRenderedByAnotherReact(): boolean {
  if (typeof window !== 'undefined') return false;
  const internals = React as ReactInternals;
  return (
    internals.__CLIENT_INTERNALS_DO_NOT_USE_OR_WARN_USERS_THEY_CANNOT_UPGRADE?.H === null ||
    internals.__SECRET_INTERNALS_DO_NOT_USE_OR_YOU_WILL_BE_FIRED?.ReactCurrentDispatcher
      ?.current === null
  );
}

function statementOf(
  query: string | RowsOf<unknown> | OrmQuery<unknown> | undefined,
  params: unknown,
): unknown {
  if (isOrmQuery(query)) return statementOfOrm(query);
  return [typeof query === 'object' ? [query.query, query.params] : query, params];
}
