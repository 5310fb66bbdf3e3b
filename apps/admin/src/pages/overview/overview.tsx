import type { ReactElement } from 'react';
import { Loading } from '../../parts/states.tsx';
import { useStore } from '../../parts/store.ts';
import { useAllCollections } from '../../server/collections.ts';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../words/language.ts';
import { demoLoad } from './demo-data.ts';
import { Start } from './start.tsx';
import { StateOfThings } from './state-of-things.tsx';
import { words } from './words.ts';
import './overview.css';

/** How to begin, while there is nothing; then how things stand. */
export function Overview(): ReactElement {
  const text = useWords(words);
  const { isKnown, hasFailed, collections } = useAllCollections();
  // The first collection of the demo data must not take the progress of the others out of sight.
  if (useStore(demoLoad) !== undefined) return <Start />;
  if (!isKnown) {
    return (
      <Page title={text.title}>
        <Loading />
      </Page>
    );
  }
  // Without an answer nobody knows whether it is empty: then the state is told, not how to begin.
  return collections.length === 0 && !hasFailed ? (
    <Start />
  ) : (
    <StateOfThings collections={collections} />
  );
}
