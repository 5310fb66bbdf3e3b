import { useState, type ReactElement } from 'react';
import { CollectionCount } from '../../components/collection-count.tsx';
import { Icon } from '../../theme/icon.tsx';
import { Segments } from '../../components/segments.tsx';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { useStore } from '../../lib/store.ts';
import { collectionIcon, useCollections } from '../../server/collections.ts';
import { useFields } from '../../server/fields.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { editorHandle } from './editor/handle.ts';
import { history, saved } from './stored-queries.ts';
import { newTab, tabs, titleOf, withTab } from './tabs.ts';
import { words } from './texts.ts';
import { shownName, type CollectionBody } from '@themisdb/protocol';
import { rememberNamespace } from '../../server/namespaces.ts';
import { isTable, shownType, sqlColumnName } from '../../lib/tables.ts';

type View = 'collections' | 'saved' | 'history';

export function Side({ namespace }: { readonly namespace: string }): ReactElement {
  const general = useWords(words);
  const { data = [] } = useCollections(namespace);
  const hasOnlyCollections = data.length > 0 && !data.some(isTable);
  const text = hasOnlyCollections ? general : { ...general, collections: general.tables };
  const [view, setView] = useState<View>('collections');
  return (
    <aside className="side" aria-label={text[view]}>
      <div className="bar">
        <Segments
          label={text[view]}
          value={view}
          onChange={setView}
          options={[
            ['collections', text.collections],
            ['saved', text.saved],
            ['history', text.history],
          ]}
        />
      </div>
      <div className="scroll" tabIndex={0} role="region" aria-label={text[view]}>
        {view === 'collections' && <Collections namespace={namespace} />}
        {view === 'saved' && <Saved />}
        {view === 'history' && <History />}
      </div>
    </aside>
  );
}

function Collections({ namespace }: { readonly namespace: string }): ReactElement {
  const text = useWords(words);
  const { data, error, refetch } = useCollections(namespace);
  const [open, setOpen] = useState<string>();
  if (error !== null) return <Failure error={error} onRetry={refetch} />;
  if (data === undefined) return <Loading />;
  if (data.length === 0) return <Empty title={text.noCollections} why={text.noCollectionsWhy} />;
  return (
    <ul>
      {data.map((collection) => (
        <CollectionItem
          key={collection.name}
          collection={collection}
          isOpen={open === collection.name}
          onToggle={() => setOpen(open === collection.name ? undefined : collection.name)}
        />
      ))}
    </ul>
  );
}

interface CollectionItemProps {
  readonly collection: CollectionBody;
  readonly isOpen: boolean;
  readonly onToggle: () => void;
}

function CollectionItem({ collection, isOpen, onToggle }: CollectionItemProps): ReactElement {
  return (
    <li>
      <button className={`ci ${isOpen ? 'on' : ''}`} aria-expanded={isOpen} onClick={onToggle}>
        <Icon name={collectionIcon(collection)} isSmall />
        <bdi className="grow cut">{shownName(collection)}</bdi>
        <span className="cap">
          <CollectionCount collection={collection} isShort />
        </span>
      </button>
      {isOpen && <Fields collection={collection} />}
    </li>
  );
}

/** Lists a collection's fields. Clicking one inserts its name at the cursor. */
function Fields({ collection }: { readonly collection: CollectionBody }): ReactElement {
  const { data = [] } = useFields(collection.namespace, collection.name);
  const shown = isTable(collection)
    ? collection.columns!.map((column) => ({
        name: sqlColumnName(collection, column.name),
        type: shownType(column),
      }))
    : data;
  const indexed = new Set(collection.indexes.flatMap(({ fields }) => fields));
  return (
    <ul>
      {shown.map(({ name, type }) => (
        <li key={name}>
          <button className="sub" onClick={() => editorHandle.current?.insert(name)}>
            <bdi className="mono cut">{name}</bdi>
            <span className="cap">
              {type} {indexed.has(name) && <Icon name="bolt" isSmall label="Index" />}
            </span>
          </button>
        </li>
      ))}
    </ul>
  );
}

function Saved(): ReactElement {
  const text = useWords(words);
  const queries = useStore(saved);
  if (queries.length === 0) return <Empty title={text.noSaved} why={text.noSavedWhy} />;
  return (
    <ul>
      {queries.map(({ id, name, text: query, typed }) => (
        <li key={id} className="kept">
          <button
            className="ci"
            title={query.slice(0, 500)}
            onClick={() => tabs.set((before) => withTab(before, newTab(query, { name, typed })))}
          >
            <bdi className="grow cut">{name}</bdi>
          </button>
          <button
            className="btn quiet sm ic"
            aria-label={text.remove(name)}
            onClick={() => saved.set((before) => before.filter((other) => other.id !== id))}
          >
            <Icon name="trash" isSmall />
          </button>
        </li>
      ))}
    </ul>
  );
}

function History(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const queries = useStore(history);
  if (queries.length === 0) return <Empty title={text.noHistory} why={text.noHistoryWhy} />;
  return (
    <ul>
      {queries.map(({ id, text: query, typed, namespace, at, rows, ms }) => (
        <li key={id}>
          <button
            className="ci tall"
            title={query.slice(0, 500)}
            onClick={() => {
              rememberNamespace(namespace);
              tabs.set((before) => withTab(before, newTab(query, { typed })));
            }}
          >
            <bdi className="cut mono">{titleOf({ text: query })}</bdi>
            <span className="cap cut">
              {format.ago(new Date(at))} ·{' '}
              {rows === undefined ? text.failed : text.rows(rows, format.number(rows))} ·{' '}
              {format.duration(ms)}
            </span>
          </button>
        </li>
      ))}
    </ul>
  );
}
