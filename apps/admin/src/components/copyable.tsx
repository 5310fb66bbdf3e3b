import type { ReactElement } from 'react';
import { Icon } from '../theme/icon.tsx';
import { useWords } from '../i18n/language.ts';
import { copy } from './copy.ts';

/** Shows a command or a secret, with a button that copies it. */
export function Copyable({ text }: { readonly text: string }): ReactElement {
  const label = useWords({ en: 'Copy', de: 'Kopieren' });
  return (
    <div className="snip copyable">
      <code className="grow wrapped">{text}</code>
      <button
        type="button"
        className="btn quiet sm ic"
        aria-label={label}
        title={label}
        onClick={() => copy(text)}
      >
        <Icon name="copy" isSmall />
      </button>
    </div>
  );
}
