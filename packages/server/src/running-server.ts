import type { ServerConfig } from './config/server-config.ts';
import type { Database } from '@themisdb/database';

export interface RunningServer {
  /** `http://host:port`, for clients on this machine. */
  readonly url: string;
  readonly port: number;
  /** The number of processes that serve, if there are several. */
  readonly processes?: number;
  /** Direct access to the database for the process that runs the server. */
  readonly database: Database;
  /**
   * Applies the settings that can change at run time: `cluster.peers`. Throws CONFIG_INVALID and changes
   * nothing if they are invalid.
   */
  reload(config: ServerConfig): void;
  /**
   * Stops the server: hands leadership over, finishes requests in progress, writes a checkpoint and
   * closes.
   */
  stop(options?: StopOptions): Promise<void>;
}

export interface StopOptions {
  /** Time after which remaining requests are cut off. Default 30,000. */
  readonly graceMs?: number | undefined;
}

/** Wraps a function so that it runs only once; later calls get the result of the first. */
export function once<A, R>(run: (argument?: A) => Promise<R>): (argument?: A) => Promise<R> {
  let result: Promise<R> | undefined;
  return (argument) => (result ??= run(argument));
}
