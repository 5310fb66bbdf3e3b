import type { SqlListener } from '@themisdb/server/embedded';
import type { ProgressSink } from './render/progress.ts';
import { rawStream } from './clean-output.ts';

/** The streams and environment that commands use. Tests substitute their own. */
export interface Terminal {
  readonly stdin: NodeJS.ReadableStream;
  readonly stdout: NodeJS.WritableStream;
  readonly stderr: NodeJS.WritableStream;
  /** Whether standard input is an interactive terminal. */
  readonly isInTerminal: boolean;
  readonly isOutTerminal: boolean;
  readonly isErrTerminal: boolean;
  /** The output width in columns, or 100 without a terminal. */
  readonly width: number;
  readonly hasColor: boolean;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** The port of the folder that `--data` names, while the command runs. */
  readonly folderPort?: (() => SqlListener | undefined) | undefined;
}

export function processTerminal(): Terminal {
  return {
    stdin: process.stdin,
    stdout: process.stdout,
    stderr: process.stderr,
    isInTerminal: process.stdin.isTTY === true,
    isOutTerminal: process.stdout.isTTY === true,
    isErrTerminal: process.stderr.isTTY === true,
    width: process.stdout.columns > 0 ? process.stdout.columns : 100,
    hasColor: process.stdout.isTTY === true && process.env['NO_COLOR'] === undefined,
    variables: process.env,
  };
}

export function progressSink(terminal: Terminal): ProgressSink {
  return {
    isTerminal: terminal.isErrTerminal,
    write: (text) => void rawStream(terminal.stderr).write(text),
    nowMs: () => performance.now(),
  };
}

/** Exit codes, as documented in the reference. */
export const exitCodes: Readonly<
  Record<'ok' | 'failed' | 'usage' | 'incomplete' | 'bug' | 'interrupted', number>
> = {
  ok: 0,
  failed: 1,
  usage: 2,
  incomplete: 3,
  bug: 70,
  interrupted: 130,
};
