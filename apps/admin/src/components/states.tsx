import { useEffect, useState, type ReactElement, type ReactNode } from 'react';
import { Icon } from '../theme/icon.tsx';
import { useWords } from '../i18n/language.ts';
import { copy } from './copy.ts';
import { errorDetail, errorTitle, factsOf } from '../i18n/errors.ts';

const words = {
  en: { again: 'Try again', copy: 'Copy details', loading: 'Loading' },
  de: { again: 'Erneut versuchen', copy: 'Einzelheiten kopieren', loading: 'Wird geladen' },
};

/** Shows a loading skeleton after a delay of 300 ms. */
export function Loading({ rows = 6 }: { readonly rows?: number }): ReactElement | null {
  const [isSlow, setSlow] = useState(false);
  const { loading } = useWords(words);
  useEffect(() => {
    const timer = setTimeout(() => setSlow(true), 300);
    return () => clearTimeout(timer);
  }, []);
  if (!isSlow) return null;
  return (
    <div className="pane" role="status" aria-label={loading}>
      {Array.from({ length: rows }, (_, i) => (
        <div key={i} className="skrow">
          <span className="sk" style={{ width: `${60 - ((i * 17) % 35)}%` }} />
        </div>
      ))}
    </div>
  );
}

interface EmptyProps {
  readonly title: string;
  /** Explains what would appear here and why it is useful. */
  readonly why: string;
  /** A suggested next action. */
  readonly children?: ReactNode;
}

export function Empty({ title, why, children }: EmptyProps): ReactElement {
  return (
    <div className="void">
      <h2>{title}</h2>
      <p className="dim">{why}</p>
      {children}
    </div>
  );
}

interface FailureProps {
  readonly error: unknown;
  readonly onRetry?: (() => unknown) | undefined;
  /** Additional actions. */
  readonly children?: ReactNode;
}

/** Shows an error with a title chosen by its code, and the details needed to report it. */
export function Failure({ error, onRetry, children }: FailureProps): ReactElement {
  const text = useWords(words);
  const facts = factsOf(error);
  const detail = useWords(errorDetail(error));
  const title = useWords(errorTitle(facts.code));
  return (
    <div className="void" role="alert">
      <h2 className="row">
        <Icon name="broken" className="bad" />
        {title}
      </h2>
      <p className="dim wrapped">{detail}</p>
      <p className="cap mono">{[facts.code, facts.requestId].filter(Boolean).join(' · ')}</p>
      <div className="row">
        {children}
        {onRetry !== undefined && (
          <button className="btn" onClick={onRetry}>
            {text.again}
          </button>
        )}
        <button className="btn quiet" onClick={() => copy(JSON.stringify(facts, undefined, 2))}>
          {text.copy}
        </button>
      </div>
    </div>
  );
}

/** A one-line error shown above content that is still available. */
export function FailureBar({
  error,
  children,
}: {
  readonly error: unknown;
  readonly children?: ReactNode;
}): ReactElement {
  const { code } = factsOf(error);
  const message = useWords(errorDetail(error));
  const title = useWords(errorTitle(code));
  return (
    <div className="note-bar bad" role="alert">
      <Icon name="broken" className="bad" />
      <span className="grow wrapped">
        <b className="m">{title}:</b> {message}
      </span>
      {children}
    </div>
  );
}
