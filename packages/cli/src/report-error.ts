import { inspect } from 'node:util';
import { isThemisError } from '@themisdb/base';
import { displayWidth } from './render/table.ts';
import type { Terminal } from './terminal.ts';

/** Prints an error, with its stack trace if `isVerbose` is set. */
export function reportError(
  terminal: Terminal,
  error: unknown,
  { isVerbose = false }: { readonly isVerbose?: boolean } = {},
): void {
  terminal.stderr.write(describeError(error) + '\n');
  if (isVerbose) terminal.stderr.write(inspect(error) + '\n');
  else if (!isThemisError(error)) terminal.stderr.write('(--verbose shows the stack trace)\n');
}

/** Formats an error's code and message, plus its position in the query. Never includes a stack trace. */
export function describeError(error: unknown, text?: string): string {
  if (!isThemisError(error))
    return `error: ${error instanceof Error ? error.message : String(error)}`;
  const lines = [`error ${error.code}: ${error.message}`];
  const { position } = error;
  const source = position === undefined ? undefined : text?.split('\n')[position.line - 1];
  if (position !== undefined && source !== undefined) {
    lines.push(...pointAt(source, position.column - 1));
  }
  if (
    error.code === 'CONNECTION_FAILED' &&
    /https:.*(UND_ERR_SOCKET|ECONNRESET)/.test(error.message)
  )
    lines.push(
      '(a secured server also closes the connection if the certificate is revoked, expired or from another cluster: check THEMIS_CERTS)',
    );
  else if (error.code === 'CONNECTION_FAILED')
    lines.push('(start one with: npx themisdb start; or specify another address with --url)');
  else if (error.code === 'UNAUTHENTICATED')
    lines.push('(log in with: npx themisdb login; programs set THEMIS_TOKEN to an API key)');
  else if (error.retryable) lines.push('(trying again may help)');
  return lines.join('\n');
}

/**
 * Returns an excerpt of the line around UTF-16 offset `at`, and a second line with a caret under that
 * offset.
 */
function pointAt(line: string, at: number): readonly [string, string] {
  const from = line.length <= lineLengthMax ? 0 : Math.max(0, at - lineLengthMax / 2);
  const before = (from === 0 ? '' : '… ') + line.slice(from, at);
  const rest = line.slice(at, from + lineLengthMax);
  const more = from + lineLengthMax < line.length ? ' …' : '';
  // A tab would misalign the caret on the line below.
  const shown = `${before}${rest}${more}`.replaceAll('\t', ' ');
  return [`  ${shown}`, `  ${' '.repeat(displayWidth(before.replaceAll('\t', ' ')))}^`];
}

/** The longest excerpt that fits a typical terminal. */
const lineLengthMax = 100;
