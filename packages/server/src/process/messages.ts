import type { ErrorBody } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';

export interface StartCommand {
  readonly type: 'start';
  readonly config: ServerConfig;
  readonly sharedPort: number;
  readonly sockets: string;
  readonly watchdog: boolean | undefined;
}

/** A message from the supervisor to a child process. */
export type Command =
  | StartCommand
  | { readonly type: 'reload'; readonly config: ServerConfig }
  | { readonly type: 'drain'; readonly graceMs: number }
  | { readonly type: 'close' };

/** A message from a child process to its supervisor. Commands sent before `loaded` would be lost. */
export type Report =
  | { readonly type: 'loaded' | 'serving' | 'drained' }
  | { readonly type: 'failed'; readonly error: ErrorBody };
