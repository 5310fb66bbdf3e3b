import { escapeControls, ThemisError, type Log, type LogLevel } from '@themisdb/base';

const ranks: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 };

export interface JsonLogOptions {
  /** Lines below this level are dropped. Default `info`. A function is asked for every line. */
  readonly level?: LogLevel | (() => LogLevel);
  /** Writes one line, which includes its newline. Default: standard error. */
  readonly write?: (line: string) => void;
}

/**
 * Creates a log that writes one JSON object per line: `time` (ISO 8601, UTC), `level`, `message`, then
 * the fields.
 */
export function makeJsonLog(options: JsonLogOptions = {}): Log {
  const { level: lowest = 'info' } = options;
  const write = options.write ?? writeToStandardError;
  return {
    write(level, message, fields) {
      if (ranks[level] < ranks[typeof lowest === 'function' ? lowest() : lowest]) return;
      const line = { time: new Date().toISOString(), level, message };
      write(`${escapeControls(JSON.stringify({ ...fields, ...line }, plain))}\n`);
    },
  };
}

/** A line that cannot be written is discarded, because a lost log must not stop the database. */
function writeToStandardError(line: string): void {
  const { stderr } = process;
  stderr.write(line, (error) => {
    // The stream emits the error after this callback, and throws it if there is no listener.
    if (error) stderr.off('error', discard).on('error', discard);
  });
}

function discard(): void {}

function plain(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (!(value instanceof Error)) return value;
  const { name, message, stack, cause } = value;
  const code = value instanceof ThemisError ? value.code : undefined;
  return { name, code, message, stack, cause };
}
