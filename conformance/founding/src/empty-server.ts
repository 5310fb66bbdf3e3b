import { makeConfig, startServer } from '@themisdb/server';

export interface EmptyServer {
  readonly url: string;
  stop(): Promise<void>;
}

/** Starts a server without collections in this process, because the documents never create one. */
export function startEmptyServer(shards: number): Promise<EmptyServer> {
  const flags = { port: 0, engine: 'memory', 'log-level': 'error', 'cluster-shards': shards };
  return startServer(makeConfig(flags));
}
