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
import { isOnline } from '../../server/requests.ts';
import { useHealth } from './use-health.ts';
import './overview.css';

/** Shows the getting-started page for an empty database without findings, and the health summary otherwise. */
export function Overview(): ReactElement {
  const text = useWords(words);
  const { isKnown, hasFailed, collections } = useAllCollections();
  const health = useHealth();
  const isOffline = !useStore(isOnline);
  // Keep showing the load's progress, even though the database is no longer empty after the first
  // collection.
  const isLoading = useStore(demoLoad) !== undefined;
  if (isLoading && collections.every(({ namespace }) => namespace === demoNamespace))
    return <Start />;
  // The list of collections needs a leader, and the findings do not.
  const { findings } = health;
  if (isKnown ? hasFailed && collections.length === 0 : findings.length > 0)
    return <HealthSummary collections={undefined} health={health} />;
  if (!isKnown) {
    return (
      <Page title={text.title}>
        <Loading />
      </Page>
    );
  }
  return collections.length === 0 && findings.length === 0 && !isOffline ? (
    <Start />
  ) : (
    <HealthSummary collections={collections} health={health} />
  );
}
