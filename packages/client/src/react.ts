import { useEffect, useState } from 'react';
import type { RowsOf } from './aql-tag.ts';
import type { ThemisClient } from './client.ts';
import { stringifyJson } from './json.ts';

export interface LiveState<Row> {
  /** Until the first result arrives, `initialRows`. Undefined after an error. */
  readonly rows?: Row[];
  /** The error that has ended the subscription. */
  readonly error?: Error;
}

export interface LiveHookOptions<Row> {
  /** The rows that a server has rendered for the component's first query. They are not shown for a later one. */
  readonly initialRows?: Row[] | undefined;
}

/**
 * Subscribes to an AQL or SQL query while the component is mounted. It subscribes again when the query or the values
 * of its parameters change, and keeps reconnecting while the server is unavailable.
 *
 * @param query - The query, or undefined for no subscription.
 * @example
 * ```ts
 * const { rows, error } = useLiveQuery(client, 'SELECT * FROM messages WHERE room = $1', [room]);
 * ```
 */
export function useLiveQuery<Row = unknown>(
  client: Pick<ThemisClient, 'live'>,
  query: string | RowsOf<Row> | undefined,
  params?: Readonly<Record<string, unknown>> | readonly unknown[],
  { initialRows }: LiveHookOptions<Row> = {},
): LiveState<Row> {
  const key = stringifyJson([
    typeof query === 'object' ? [query.query, query.params] : query,
    params,
  ]);
  const [firstKey] = useState(key);
  const [last, setLast] = useState<{ client: object; key: string; state: LiveState<Row> }>();
  useEffect(() => {
    if (query === undefined) return undefined;
    const stop = new AbortController();
    const follow = async (): Promise<void> => {
      const options = { signal: stop.signal, retryTimeoutMs: Infinity };
      for await (const rows of client.live<Row>(query, params, options))
        setLast({ client, key, state: { rows } });
    };
    follow().catch((error: unknown) => setLast({ client, key, state: { error: error as Error } }));
    return () => {
      stop.abort();
      setLast(undefined);
    };
    // The key stands for the query and its parameters, which are new objects in each render.
  }, [client, key]);
  if (last?.client === client && last.key === key) return last.state;
  return initialRows !== undefined && key === firstKey ? { rows: initialRows } : loading;
}

const loading = {};
