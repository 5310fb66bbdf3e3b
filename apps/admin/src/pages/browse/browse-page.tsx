import { useEffect, useState, type DragEvent, type ReactElement } from 'react';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { CollectionBreadcrumb } from '../../components/collection-menu.tsx';
import { useStore } from '../../lib/store.ts';
import { useCollections } from '../../server/collections.ts';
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

  // The keys of a partitioned table already begin with the name of a partition.
  const prefix = collection?.partitioning === undefined ? `${name}/` : '';
  const shown =
    query.get('urn') ?? (query.get('key') === null ? undefined : `${prefix}${query.get('key')}`);
  const isNew = query.get('new') !== null;
  const show = (change: Readonly<Record<string, string | undefined>>): void => {
    const kept = { filter: query.get('filter') ?? undefined, page: query.get('page') ?? undefined };
    go(pathTo(['browse', namespace, name!], { ...kept, ...change }), { replace: true });
  };
  const onDrop = (event: DragEvent): void => {
    const [dropped] = event.dataTransfer.files;
    if (dropped === undefined) return;
    event.preventDefault();
    setFile(dropped);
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
            {isNew && (
              <NewDocument
                collection={collection}
                onClose={() => show({})}
                onCreated={(key) => show({ key })}
              />
            )}
            {!isNew && shown !== undefined && (
              <DocumentPanel
                key={shown}
                collection={collection}
                reference={shown}
                collections={data!}
                onClose={() => show({})}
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
