import type { ReactElement } from 'react';
import { useStore } from '../../../lib/store.ts';
import { useCollections } from '../../../server/collections.ts';
import { currentNamespace } from '../../../server/namespaces.ts';
import { useLanguage, useWords } from '../../../i18n/language.ts';
import { examplesFor } from '../example-queries.ts';
import { newTab, tabs, withTab } from '../tabs.ts';
import { words } from '../texts.ts';

/** Shows example queries for this namespace until the first query has run. */
export function Examples(): ReactElement {
  const text = useWords(words);
  const language = useLanguage();
  const { data = [] } = useCollections(useStore(currentNamespace));
  return (
    <div className="void examples">
      <h2>{text.idleTitle}</h2>
      <p className="dim">{text.idle}</p>
      <ul>
        {examplesFor(data).map(({ title, text: query, typed = {} }) => (
          <li key={title.en}>
            <button
              className="link"
              onClick={() => tabs.set((before) => withTab(before, newTab(query, { typed })))}
            >
              {title[language]}
            </button>
          </li>
        ))}
      </ul>
    </div>
  );
}
