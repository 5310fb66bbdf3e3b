import { useEffect, useState, type ReactElement } from 'react';
import { CollectionCount } from '../../components/collection-count.tsx';
import type { CollectionBody } from '@themisdb/protocol';
import { Icon } from '../../theme/icon.tsx';
import { CollectionBreadcrumb } from '../../components/collection-menu.tsx';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { useStore } from '../../lib/store.ts';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { collectionIcon, shownName, useCollections } from '../../server/collections.ts';
import { currentNamespace, rememberNamespace } from '../../server/namespaces.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../i18n/language.ts';
import { CollectionView } from './collection-view.tsx';
import { CreateCollection } from './create-collection.tsx';
import { StoredCodePane } from './stored-code-pane.tsx';
import { words } from './texts.ts';
import './schema.css';

/** The page `/schema/<namespace>/<collection>`. */
export function SchemaPage(): ReactElement {
  const text = useWords(words);
  const { parts } = useAddress();
  const last = useStore(currentNamespace);
  const namespace = parts[1] ?? last;
  const name = parts[2];
  const { data, error, refetch } = useCollections(namespace);
  const collection = data?.find((entry) => entry.name === name);
  const [isCreating, setCreating] = useState(false);
  useEffect(() => rememberNamespace(namespace), [namespace]);
  useKeys({
    b: () => {
      if (collection !== undefined) go(pathTo(['browse', namespace, collection.name]));
    },
  });

  return (
    <Page
      title={text.title}
      place={<CollectionBreadcrumb page="schema" namespace={namespace} collection={name} />}
      actions={
        collection === undefined ? (
          <GuardedButton
            needs="collection:manage"
            className="btn"
            onClick={() => setCreating(true)}
          >
            <Icon name="plus" isSmall />
            <span className="sr-s">{text.create}</span>
          </GuardedButton>
        ) : (
          <Link className="btn hide-s" href={pathTo(['browse', namespace, collection.name])}>
            <Icon name="table" isSmall />
            {text.browse}
          </Link>
        )
      }
      keys={
        collection === undefined
          ? []
          : [
              ['N', text.newKey],
              ['B', text.browseKey],
            ]
      }
    >
      {data === undefined &&
        (error === null ? <Loading /> : <Failure error={error} onRetry={refetch} />)}
      {data?.length === 0 && (
        <Empty title={text.none} why={text.noneWhy}>
          <GuardedButton
            needs="collection:manage"
            className="btn main-act"
            onClick={() => setCreating(true)}
          >
            {text.create}
          </GuardedButton>
        </Empty>
      )}
      {data !== undefined && data.length > 0 && collection === undefined && (
        <All collections={data} />
      )}
      {collection === undefined && data?.some(({ sql }) => sql) && (
        <StoredCodePane namespace={namespace} />
      )}
      {collection !== undefined && <CollectionView key={collection.name} collection={collection} />}
      {isCreating && <CreateCollection namespace={namespace} onClose={() => setCreating(false)} />}
    </Page>
  );
}

function All({ collections }: { readonly collections: readonly CollectionBody[] }): ReactElement {
  const text = useWords(words);
  return (
    <div className="tw" tabIndex={0} role="region" aria-label={text.collections}>
      <table>
        <thead>
          <tr>
            <th>{text.name}</th>
            <th className="r">{text.entries}</th>
            <th>{text.indexes}</th>
            <th className="hide-s">{text.validation}</th>
          </tr>
        </thead>
        <tbody>
          {collections.map((collection) => (
            <tr key={collection.name}>
              <td className="nw">
                <Icon name={collectionIcon(collection)} isSmall />{' '}
                <Link href={pathTo(['schema', collection.namespace, collection.name])}>
                  <bdi>{shownName(collection)}</bdi>
                </Link>
              </td>
              <td className="r">
                <CollectionCount collection={collection} />
              </td>
              <td className="dim cut">
                {collection.indexes.map((index) => index.sqlName ?? index.name).join(', ') || '–'}
              </td>
              <td className="dim hide-s">{collection.schema?.level ?? '–'}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
