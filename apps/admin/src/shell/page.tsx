import { useEffect, type ReactElement, type ReactNode } from 'react';
import { StatusBar, type KeyHint } from './status-bar.tsx';
import { TopBar } from './top-bar.tsx';

export interface PageProps {
  readonly title: string;
  /** The breadcrumb: namespace and collection. */
  readonly place?: ReactNode;
  /** At most two buttons for the top bar. */
  readonly actions?: ReactNode;
  readonly keys?: readonly KeyHint[];
  /** Whether the panes scroll individually instead of the whole page. */
  readonly isFixed?: boolean;
  readonly children: ReactNode;
}

/** Top bar, content and status bar of a page. */
export function Page({
  title,
  place,
  actions,
  keys = [],
  isFixed = false,
  children,
}: PageProps): ReactElement {
  useEffect(() => {
    document.title = title === 'ThemisDB' ? title : `${title} · ThemisDB`;
  }, [title]);
  return (
    <>
      <TopBar title={title} place={place} actions={actions} />
      <main className={`main ${isFixed ? 'fix' : ''}`} id="main" tabIndex={isFixed ? -1 : 0}>
        {children}
      </main>
      <StatusBar keys={keys} />
    </>
  );
}
