import type { CollectionBody } from '@themisdb/protocol';
import { useEffect, type ReactElement } from 'react';
import { CollectionBreadcrumb } from '../../components/collection-menu.tsx';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { useStore } from '../../lib/store.ts';
import { useCollections } from '../../server/collections.ts';
import { currentNamespace, rememberNamespace } from '../../server/namespaces.ts';
import { pathTo, useAddress } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../i18n/language.ts';
import { vectorIndexOf } from './queries.ts';
import { VectorSearch } from './vector-search.tsx';
import { words } from './texts.ts';

const hasVectors = (collection: CollectionBody): boolean => vectorIndexOf(collection) !== undefined;

/** The page `/vectors/<namespace>/<collection>`, for collections with a vector index. */
export function VectorsPage(): ReactElement {
  const text = useWords(words);
  const { parts } = useAddress();
  const last = useStore(currentNamespace);
  const namespace = parts[1] ?? last;
  const { data, error, refetch } = useCollections(namespace);
  const fitting = data?.filter(hasVectors).sort((a, b) => b.count - a.count) ?? [];
  const collection =
    parts[2] === undefined ? fitting[0] : fitting.find(({ name }) => name === parts[2]);
  useEffect(() => rememberNamespace(namespace), [namespace]);
  return (
    <Page
      title={text.title}
      isFixed
      place={
        <CollectionBreadcrumb
          page="vectors"
          namespace={namespace}
          collection={collection?.name}
          fits={hasVectors}
        />
      }
      keys={[['F', text.findKey]]}
    >
      {data === undefined &&
        (error === null ? <Loading /> : <Failure error={error} onRetry={refetch} />)}
      {data !== undefined && collection === undefined && (
        <Empty title={text.none} why={text.noneWhy}>
          <Link className="btn" href={pathTo(['schema', namespace])}>
            {text.make}
          </Link>
        </Empty>
      )}
      {collection !== undefined && (
        <VectorSearch
          key={`${namespace} ${collection.name}`}
          collection={collection}
          index={vectorIndexOf(collection)!}
        />
      )}
    </Page>
  );
}
