import { makeConfig, startServer } from '@themisdb/server';

export interface EmptyServer {
  readonly url: string;
  stop(): Promise<void>;
}

/**
 * Starts an empty server in this process. The examples in the founding documents never create a
 * collection, so they must work without one.
 */
export function startEmptyServer(shards: number): Promise<EmptyServer> {
  const flags = { port: 0, engine: 'memory', 'log-level': 'error', 'cluster-shards': shards };
  return startServer(makeConfig(flags));
}
