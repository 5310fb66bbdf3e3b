import type { ReactElement } from 'react';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

interface JsonFieldProps {
  readonly typed: string;
  readonly onChange: (typed: string) => void;
}

export function JsonField({ typed, onChange }: JsonFieldProps): ReactElement {
  const { json } = useWords(words);
  return (
    <textarea
      className="field code json-field"
      aria-label={json}
      spellCheck={false}
      rows={Math.min(28, Math.max(8, typed.split('\n').length + 1))}
      value={typed}
      onChange={(event) => onChange(event.target.value)}
    />
  );
}
