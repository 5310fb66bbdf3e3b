import { highlight } from '@themisdb/aql';

/**
 * Rewrites a query on one line for the history. Line comments become block comments, and line breaks in
 * strings become escapes.
 */
export function onOneLine(query: string): string {
  let out = '';
  let at = 0;
  for (const { start, end, class: kind } of highlight(query)) {
    out += query.slice(at, start).replaceAll(/\s*\n\s*/g, ' ');
    const token = query.slice(start, end);
    if (kind === 'comment' && token.startsWith('//')) {
      out += `/*${token.slice(2).replaceAll('*/', '* /').trimEnd()} */`;
    } else out += token.replaceAll('\n', kind === 'string' ? '\\n' : ' ');
    at = end;
  }
  return (out + query.slice(at).replaceAll(/\s*\n\s*/g, ' ')).trim();
}
