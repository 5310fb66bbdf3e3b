import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactElement, ReactNode } from 'react';
import { useFormat } from '../i18n/format.ts';
import { useWords } from '../i18n/language.ts';
import { Failure, FailureBar, Loading } from './states.tsx';

interface PaneProps {
  readonly title: string;
  readonly count?: number | undefined;
  readonly note?: ReactNode;
  readonly actions?: ReactNode;
  /** Whether the content reaches the edges, as a table does. */
  readonly isFlush?: boolean;
  readonly children: ReactNode;
}

export function Pane({
  title,
  count,
  note,
  actions,
  isFlush = false,
  children,
}: PaneProps): ReactElement {
  return (
    <section className={`pane ${isFlush ? 'flush' : ''}`}>
      <div className="ph">
        <h2 className="wrapped">{title}</h2>
        {count !== undefined && <span className="tag">{count}</span>}
        {note !== undefined && <span className="cap hide-s">{note}</span>}
        {actions !== undefined && <div className="end">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

interface HeadlineProps {
  readonly sentence: string;
  readonly detail: ReactNode;
  readonly actions?: ReactNode;
}

/** The summary sentence at the top of a status page. */
export function Headline({ sentence, detail, actions }: HeadlineProps): ReactElement {
  return (
    <section className="pane headline">
      <div className="grow">
        <h2 className="lead">{sentence}</h2>
        <p className="dim wrapped">{detail}</p>
      </div>
      {actions !== undefined && <div className="row wrap">{actions}</div>}
    </section>
  );
}

interface LoadedProps<T> {
  readonly query: UseQueryResult<T>;
  readonly children: (data: T) => ReactNode;
}

/**
 * Renders a server response or its error. If a refresh fails, the previous response stays visible, together
 * with the time at which it was received.
 */
export function Loaded<T>({ query, children }: LoadedProps<T>): ReactElement {
  const asOf = useWords({ en: 'as of', de: 'Stand' });
  const format = useFormat();
  const { data, error, refetch, dataUpdatedAt } = query;
  if (data === undefined)
    return error === null ? <Loading /> : <Failure error={error} onRetry={refetch} />;
  return (
    <>
      {error !== null && (
        <FailureBar error={error}>
          <span className="nw">
            {asOf} {format.time(new Date(dataUpdatedAt), true)}
          </span>
        </FailureBar>
      )}
      {children(data)}
    </>
  );
}
