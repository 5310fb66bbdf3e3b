import { escapeControls } from '@themisdb/base';

/** Cyan, yellow, magenta, green, blue and red, which are distinguishable on dark and light backgrounds. */
const colors = [36, 33, 35, 32, 34, 31];

export interface LineStyle {
  readonly hasColor: boolean;
}

/** Returns the prefix for a node's log lines. */
export function prefixOf(id: number, { hasColor }: LineStyle): string {
  const name = `n${id} |`;
  return hasColor ? `\u001b[${colors[(id - 1) % colors.length]}m${name}\u001b[0m` : name;
}

/** A plan or a stack trace has several lines. */
export function withPrefix(prefix: string, text: string): string {
  return `${escapeControls(text).replaceAll(/^/gm, `${prefix} `)}\n`;
}

const hidden: ReadonlySet<string> = new Set(['time', 'level', 'message']);

/** Formats a JSON log line for reading: time, level if notable, message and fields. */
export function readableLine(line: string): string {
  const entry = tryObject(line);
  if (entry === undefined) return line;
  const { time, level, message } = entry;
  const clock = String(time).slice(11, 23);
  const mark = level === 'info' || level === 'debug' ? '' : `${String(level).toUpperCase()} `;
  const fields = Object.entries(entry)
    .filter(([name]) => !hidden.has(name))
    .map(([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
  return [`${clock} ${mark}${String(message)}`, ...fields].join('  ');
}

function tryObject(line: string): Record<string, unknown> | undefined {
  if (!line.startsWith('{')) return undefined;
  try {
    return JSON.parse(line) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
