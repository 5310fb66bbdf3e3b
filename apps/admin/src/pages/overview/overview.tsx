import type { ReactElement } from 'react';
import { Loading } from '../../components/states.tsx';
import { useStore } from '../../lib/store.ts';
import { useAllCollections } from '../../server/collections.ts';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../i18n/language.ts';
import { demoLoad, demoNamespace } from './demo-data.ts';
import { Start } from './start.tsx';
import { HealthSummary } from './health-summary.tsx';
import { words } from './texts.ts';
import './overview.css';

/** Shows the getting-started page for an empty database, and the health summary otherwise. */
export function Overview(): ReactElement {
  const text = useWords(words);
  const { isKnown, hasFailed, collections } = useAllCollections();
  // Keep showing the load's progress, even though the database is no longer empty after the first
  // collection.
  const isLoading = useStore(demoLoad) !== undefined;
  if (isLoading && collections.every(({ namespace }) => namespace === demoNamespace))
    return <Start />;
  if (!isKnown) {
    return (
      <Page title={text.title}>
        <Loading />
      </Page>
    );
  }
  // If the request failed, the database may not be empty, so show the health summary.
  return collections.length === 0 && !hasFailed ? (
    <Start />
  ) : (
    <HealthSummary collections={collections} />
  );
}
