import { useMemo, type ReactElement } from 'react';
import { stringifyJson } from '@themisdb/client';
import { useWords } from '../../../i18n/language.ts';
import { words } from '../texts.ts';

/** Longer output is truncated, because the browser would be slow to lay it out. */
const charactersMax = 500_000;

export function JsonView({ rows }: { readonly rows: readonly unknown[] }): ReactElement {
  const { json, jsonCut } = useWords(words);
  const { text, isCut } = useMemo(() => beginningOf(rows), [rows]);
  return (
    <>
      {isCut && <p className="note-bar">{jsonCut}</p>}
      <pre className="code json" tabIndex={0} role="region" aria-label={json}>
        {text}
      </pre>
    </>
  );
}

function beginningOf(rows: readonly unknown[]): { readonly text: string; readonly isCut: boolean } {
  const parts: string[] = [];
  let length = 0;
  for (const row of rows) {
    const part = stringifyJson(row, '  ');
    length += part.length;
    parts.push(length > charactersMax ? part.slice(0, charactersMax - length) : part);
    if (length > charactersMax) return { text: parts.join('\n'), isCut: true };
  }
  return { text: parts.join('\n'), isCut: false };
}
