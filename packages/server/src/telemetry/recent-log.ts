import { isThemisError, type Clock, type Log } from '@themisdb/base';

const linesMax = 1000;

/** The text fields that never hold secrets or user data. */
const safeFields: ReadonlySet<string> = new Set([
  'address',
  'code',
  'collection',
  'fingerprint',
  'index',
  'method',
  'namespace',
  'operation',
  'requestId',
  'traceId',
]);

/**
 * Passes log lines on, and keeps the most recent ones for `themisdb debug zip`. An error message can quote a document,
 * so the copy has only numbers, the fields in `safeFields`, and the code and stack frames of an error.
 */
export class RecentLog implements Log {
  readonly lines: object[] = [];
  readonly #inner: Log;
  readonly #clock: Clock;

  constructor(inner: Log, clock: Clock) {
    this.#inner = inner;
    this.#clock = clock;
  }

  write(...line: Parameters<Log['write']>): void {
    this.#inner.write(...line);
    const [level, message, fields = {}] = line;
    if (level === 'debug') return;
    const safe = Object.entries(fields).map(([name, value]) => [name, redacted(name, value)]);
    const time = new Date(this.#clock.nowMs()).toISOString();
    this.lines.push({ time, level, message, ...Object.fromEntries(safe) });
    if (this.lines.length > linesMax) this.lines.shift();
  }
}

function redacted(name: string, value: unknown): unknown {
  if (value === undefined || typeof value === 'number' || typeof value === 'boolean') return value;
  if (typeof value === 'string' && safeFields.has(name)) return value.slice(0, 200);
  if (isThemisError(value)) return value.code;
  const text = value instanceof Error ? value.stack : name === 'error' ? value : undefined;
  const frames =
    typeof text === 'string' ? text.match(/(?<=^ {4})at .{1,300}:\d+:\d+\)?$/gm) : null;
  return frames?.slice(0, 20) ?? '(redacted)';
}
