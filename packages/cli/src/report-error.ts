import { inspect } from 'node:util';
import { isThemisError } from '@themisdb/base';
import { displayWidth } from './render/table.ts';
import type { Terminal } from './terminal.ts';

/** Says what went wrong; with `isVerbose` also where in our code. */
export function reportError(
  terminal: Terminal,
  error: unknown,
  { isVerbose = false }: { readonly isVerbose?: boolean } = {},
): void {
  terminal.stderr.write(describeError(error) + '\n');
  if (isVerbose) terminal.stderr.write(inspect(error) + '\n');
  else if (!isThemisError(error)) terminal.stderr.write('(--verbose shows where it happened)\n');
}

/** Code, message, and for a query the place. Never a stack. */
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
      '(a secured server also hangs up on a certificate that is revoked, expired or of another cluster: see THEMIS_CERTS)',
    );
  else if (error.code === 'CONNECTION_FAILED')
    lines.push('(start one with: npx themisdb start; or name another address with --url)');
  else if (error.code === 'UNAUTHENTICATED')
    lines.push('(log in with: npx themisdb login; programs set THEMIS_TOKEN to an API key)');
  else if (error.retryable) lines.push('(trying again may help)');
  return lines.join('\n');
}

/** The line of the text around the UTF-16 unit `at`, and below it a mark that points there. */
function pointAt(line: string, at: number): readonly [string, string] {
  const from = line.length <= lineLengthMax ? 0 : Math.max(0, at - lineLengthMax / 2);
  const before = (from === 0 ? '' : '… ') + line.slice(from, at);
  const rest = line.slice(at, from + lineLengthMax);
  const more = from + lineLengthMax < line.length ? ' …' : '';
  // A tab would be wider than the space that stands for it in the line below.
  const shown = `${before}${rest}${more}`.replaceAll('\t', ' ');
  return [`  ${shown}`, `  ${' '.repeat(displayWidth(before.replaceAll('\t', ' ')))}^`];
}

/** What fits on a usual terminal. */
const lineLengthMax = 100;
