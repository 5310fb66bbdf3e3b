import type { CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { DangerDialog } from '../../components/danger-dialog.tsx';
import { FailureBar } from '../../components/states.tsx';
import { useStore } from '../../lib/store.ts';
import { showToast } from '../../components/toast.tsx';
import { Icon } from '../../theme/icon.tsx';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useLanguage, useWords } from '../../i18n/language.ts';
import { examplesFor } from '../query/example-queries.ts';
import {
  demoLoad,
  demoNamespace,
  removeDemoData,
  startDemoLoad,
  unfinishedOf,
  useDemoList,
} from './demo-data.ts';
import { words } from './texts.ts';

/**
 * Suggests example queries for the existing collections, and offers to load or remove the demo data.
 */
export function Demo({
  collections,
}: {
  readonly collections: readonly CollectionBody[];
}): ReactElement {
  const text = useWords(words);
  const language = useLanguage();
  const [isAsking, setAsking] = useState(false);
  const list = useDemoList() ?? [];
  const { loaded, error } = useStore(demoLoad) ?? {};
  const demo = collections.filter(({ namespace }) => namespace === demoNamespace);
  const isLoaded = list.some(({ spec }) => demo.some(({ name }) => name === spec.name));
  const namespace = isLoaded ? demoNamespace : collections[0]?.namespace;
  const examples = examplesFor(collections.filter((one) => one.namespace === namespace));
  const remove = async (): Promise<void> => {
    await removeDemoData(list);
    setAsking(false);
    showToast(text.removed);
  };
  return (
    <section className="pane">
      <div className="ph">
        <h2>{text.ask}</h2>
      </div>
      <ul className="plain">
        {examples.map((example) => (
          <li key={example.title.en}>
            <Link
              href={pathTo(['query'], {
                text: example.text,
                namespace,
                typed: typedOf(example.typed),
              })}
            >
              {example.title[language]}
            </Link>
          </li>
        ))}
      </ul>
      {error !== undefined && <FailureBar error={error} />}
      {(demo.length === 0 || loaded !== undefined) && list.length > 0 && (
        <button
          className="btn quiet sm demo-action"
          disabled={loaded !== undefined}
          onClick={() => void startDemoLoad(list, text.loaded)}
        >
          {loaded === undefined ? text.load : text.loading(loaded.length, list.length)}
        </button>
      )}
      {isLoaded && loaded === undefined && (
        <button className="btn quiet sm demo-action" onClick={() => setAsking(true)}>
          {text.remove} …
        </button>
      )}
      {isAsking && (
        <DangerDialog
          title={text.remove}
          loss={text.removeWhy}
          name={demoNamespace}
          instruction={text.typeDemo}
          keep={text.keep}
          onClose={() => setAsking(false)}
          onConfirm={remove}
        />
      )}
    </section>
  );
}

/** Offers to finish a load of the demo data that was interrupted, for example by closing the tab. */
export function UnfinishedDemo({
  collections,
}: {
  readonly collections: readonly CollectionBody[];
}): ReactElement | null {
  const text = useWords(words);
  const list = useDemoList() ?? [];
  const missing = unfinishedOf(list, collections).map(({ spec }) => spec.name);
  const isLoading = useStore(demoLoad)?.loaded !== undefined;
  if (missing.length === 0 || isLoading) return null;
  return (
    <section className="pane row">
      <Icon name="warning" className="warn" />
      <p className="grow">{text.unfinished(missing.join(', '))}</p>
      <button className="btn" onClick={() => void startDemoLoad(list, text.loaded)}>
        {text.finish}
      </button>
    </section>
  );
}

const typedOf = (typed: Readonly<Record<string, string>> | undefined): string | undefined =>
  typed && JSON.stringify(typed);
