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
import { SeriesView } from './series-view.tsx';
import { words } from './texts.ts';

const isSeries = ({ model }: CollectionBody): boolean => model === 'timeseries';

/** The page `/series/<namespace>/<time series collection>`. */
export function SeriesPage(): ReactElement {
  const text = useWords(words);
  const { parts } = useAddress();
  const last = useStore(currentNamespace);
  const namespace = parts[1] ?? last;
  const { data, error, refetch } = useCollections(namespace);
  const fitting = data?.filter(isSeries) ?? [];
  const collection =
    parts[2] === undefined ? fitting[0] : fitting.find(({ name }) => name === parts[2]);
  useEffect(() => rememberNamespace(namespace), [namespace]);
  return (
    <Page
      title={text.title}
      isFixed
      place={
        <CollectionBreadcrumb
          page="series"
          namespace={namespace}
          collection={collection?.name}
          fits={isSeries}
        />
      }
      keys={[['T', text.tableKey]]}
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
        <SeriesView key={`${namespace} ${collection.name}`} collection={collection} />
      )}
    </Page>
  );
}
