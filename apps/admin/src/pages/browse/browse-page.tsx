import type { CollectionBody } from '@themisdb/protocol';
import { useEffect, useState, type DragEvent, type ReactElement } from 'react';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { CollectionBreadcrumb } from '../../components/collection-menu.tsx';
import { useStore } from '../../lib/store.ts';
import { isWritable, useCollections } from '../../server/collections.ts';
import { currentNamespace, rememberNamespace } from '../../server/namespaces.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../i18n/language.ts';
import { CollectionList } from './collection-list.tsx';
import { DocumentList } from './document-list.tsx';
import { DocumentPanel } from './document-panel.tsx';
import { ImportDialog } from './import-dialog.tsx';
import { NewDocument } from './new-document.tsx';
import { NewRow, RowPanel } from './row-panel.tsx';
import { ShowsTable, words } from './texts.ts';
import { isTable } from '../../lib/tables.ts';
import './browse.css';

/**
 * The page `/browse/<namespace>/<collection>`. The selected document and the filters are in the query
 * string.
 */
export function BrowsePage(): ReactElement {
  const text = useWords(words);
  const { parts, query } = useAddress();
  const last = useStore(currentNamespace);
  const namespace = parts[1] ?? last;
  const name = parts[2];
  const { data, error, refetch } = useCollections(namespace);
  const collection = data?.find((entry) => entry.name === name);
  const [file, setFile] = useState<File | 'none'>();
  useEffect(() => rememberNamespace(namespace), [namespace]);

  const by = query.has('urn') ? 'urn' : 'key';
  const shown = query.get(by) ?? undefined;
  const isNew = query.has('new') && collection !== undefined && isWritable(collection);
  const show = (change: Readonly<Record<string, string | undefined>>, isSafe = false): void => {
    const kept = [...query].filter(([each]) => !['key', 'urn', 'new'].includes(each));
    go(pathTo(['browse', namespace, name!], { ...Object.fromEntries(kept), ...change }), {
      replace: true,
      isSafe,
    });
  };
  const onDrop = (event: DragEvent): void => {
    const [dropped] = event.dataTransfer.files;
    if (dropped === undefined) return;
    event.preventDefault();
    if (isWritable(collection!)) setFile(dropped);
  };

  return (
    <Page
      title={text.title}
      isFixed={collection !== undefined}
      place={<CollectionBreadcrumb page="browse" namespace={namespace} collection={name} />}
      keys={
        collection === undefined
          ? []
          : [
              ['J K', text.rowKey],
              ['⏎', text.openKey],
              ['E', text.editKey],
            ]
      }
    >
      {data === undefined &&
        (error === null ? <Loading /> : <Failure error={error} onRetry={refetch} />)}
      {data?.length === 0 && (
        <Empty title={text.noCollections} why={text.noCollectionsWhy}>
          <Link className="btn" href={pathTo(['schema', namespace])}>
            {text.toSchema}
          </Link>
        </Empty>
      )}
      {data !== undefined && data.length > 0 && collection === undefined && (
        <CollectionList collections={data} />
      )}
      {collection !== undefined && (
        <ShowsTable.Provider value={isTable(collection)}>
          <div
            className={`br ${shown !== undefined || isNew ? 'open' : ''}`}
            onDragOver={(event) => event.preventDefault()}
            onDrop={onDrop}
          >
            <DocumentList
              key={collection.id}
              collection={collection}
              onShow={(key) => show({ key })}
              onNew={() => show({ new: '1' })}
              onImport={() => setFile('none')}
            />
            {(isNew || shown !== undefined) && (
              <Panel
                key={`${collection.id} ${isNew} ${shown}`}
                collection={collection}
                collections={data!}
                by={by}
                value={isNew ? undefined : shown}
                onClose={() => show({})}
                onWritten={(key) => show({ key }, true)}
              />
            )}
            {file !== undefined && (
              <ImportDialog
                collection={collection}
                given={file === 'none' ? undefined : file}
                onClose={() => setFile(undefined)}
              />
            )}
          </div>
        </ShowsTable.Provider>
      )}
    </Page>
  );
}

interface PanelProps {
  readonly collection: CollectionBody;
  readonly collections: readonly CollectionBody[];
  readonly by: 'key' | 'urn';
  /** The key or URN. Without one, the panel creates a row or document. */
  readonly value: string | undefined;
  readonly onClose: () => void;
  readonly onWritten: (key: string | undefined) => void;
}

function Panel({
  collection,
  collections,
  by,
  value,
  onClose,
  onWritten,
}: PanelProps): ReactElement {
  if (isTable(collection))
    return value === undefined ? (
      <NewRow table={collection} onClose={onClose} onWritten={onWritten} />
    ) : (
      <RowPanel
        table={collection}
        by={by}
        value={value}
        collections={collections}
        onClose={onClose}
        onWritten={onWritten}
      />
    );
  return value === undefined ? (
    <NewDocument collection={collection} onClose={onClose} onCreated={onWritten} />
  ) : (
    <DocumentPanel
      collection={collection}
      reference={by === 'urn' ? value : `${collection.name}/${value}`}
      collections={collections}
      onClose={onClose}
      onDeleted={() => onWritten(undefined)}
    />
  );
}
