import { highlight, type TokenClass } from '@themisdb/aql';
import { useMemo, type ReactElement, type ReactNode } from 'react';

const looks: Readonly<Partial<Record<TokenClass, string>>> = {
  clause: 'k',
  modifier: 'k',
  operator: 'k',
  literal: 'k',
  function: 'f',
  string: 's',
  number: 'd',
  parameter: 'p',
  comment: 'c',
  attribute: 'a',
};

/** The maximum number of characters shown, which is more than fits on a line. */
const shownMax = 400;

/** Shows a query on one line with syntax highlighting. */
export function AqlText({ text }: { readonly text: string }): ReactElement {
  const parts = useMemo(() => coloured(text.slice(0, shownMax).replaceAll(/\s+/g, ' ')), [text]);
  return <code className="aql">{parts}</code>;
}

function coloured(text: string): readonly ReactNode[] {
  const out: ReactNode[] = [];
  let at = 0;
  for (const { start, end, class: kind } of highlight(text)) {
    out.push(text.slice(at, start));
    out.push(
      <span key={start} className={looks[kind]}>
        {text.slice(start, end)}
      </span>,
    );
    at = end;
  }
  return [...out, text.slice(at)];
}
