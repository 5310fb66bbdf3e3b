import type { ServerConfig } from '../config/server-config.ts';
import type { Database } from '@themisdb/database';
import type { NodeOptions } from '../node/node-options.ts';

export interface StartOptions extends NodeOptions {
  /**
   * Logs when the event loop is blocked, and exits the process if it stays blocked for `limits.stallMs`.
   * Enable it only if the process runs nothing but the server. Default: false.
   */
  readonly watchdog?: boolean | undefined;
}

export interface RunningServer {
  /** `http://host:port`, for clients on this machine. */
  readonly url: string;
  readonly port: number;
  /** The number of processes that serve the clients for this one. Missing or 0 if it serves them itself. */
  readonly sessionProcesses?: number;
  /** Direct access to the database for the process that runs the server. */
  readonly database: Database;
  /**
   * Applies the settings that can change at run time: `cluster.peers` and `logLevel`. Throws CONFIG_INVALID and changes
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
  /** The grace period in milliseconds, after which remaining requests are aborted. Default 30,000. */
  readonly graceMs?: number | undefined;
}

/** Wraps a function so that it runs only once; later calls get the result of the first. */
export function once<A, R>(run: (argument?: A) => Promise<R>): (argument?: A) => Promise<R> {
  let result: Promise<R> | undefined;
  return (argument) => (result ??= run(argument));
}
