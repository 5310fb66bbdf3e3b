import type { ErrorBody } from '@themisdb/protocol';
import type { ServerConfig } from '../../config/server-config.ts';
import type { ProcessAddresses } from '../../node/node-options.ts';

export interface StartCommand extends ProcessAddresses {
  readonly type: 'start';
  readonly id: number;
  readonly config: ServerConfig;
  readonly clusterUuid: string;
  readonly startedMs: number;
  /** The folder for the temporary files of the process. */
  readonly folder: string;
  /** The address at which clients reach the node. */
  readonly url: string;
  readonly watchdog: boolean;
}

/** A message from the owner to a session process. */
export type Command =
  | StartCommand
  /** It comes with a socket from which nothing has been read. */
  | { readonly type: 'connection'; readonly id: number; readonly isSqlPort: boolean }
  | { readonly type: 'reload'; readonly config: ServerConfig }
  | { readonly type: 'stop'; readonly graceMs: number };

/** A message from a session process to its owner. Commands that are sent before `loaded` would be lost. */
export type Report =
  | { readonly type: 'loaded' | 'serving' }
  | { readonly type: 'closed'; readonly id: number }
  | { readonly type: 'failed'; readonly error: ErrorBody };
