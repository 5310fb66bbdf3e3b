import { keepPreviousData, useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { isRecord } from '../../lib/columns.ts';
import { ResultGrid } from '../../components/grid/result-grid.tsx';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { clientOf } from '../../server/client.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { FilterBar } from '../../components/filters/filter-bar.tsx';
import {
  readFilters,
  selectionQuery,
  selectionText,
  writeFilters,
  type Filter,
} from '../../components/filters/filters.ts';
import { words } from './texts.ts';
import { isWritable } from '../../server/collections.ts';

const pageRows = 500;
/** Attributes that the grid hides. The document panel shows them. */
const derived = ['_id', '_rev', '_urn'];

interface DocumentListProps {
  readonly collection: CollectionBody;
  readonly onShow: (key: string) => void;
  readonly onNew: () => void;
  readonly onImport: () => void;
}

export function DocumentList({
  collection,
  onShow,
  onNew,
  onImport,
}: DocumentListProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { namespace, name, count } = collection;
  const { query } = useAddress();
  const filters = readFilters(query.get('filter'));
  const page = Math.max(0, Number(query.get('page')) || 0);
  const response = useDocuments(collection, filters, page);
  const rows = response.data ?? [];
  const shown = rows.slice(0, pageRows);
  const keyOf = (at: number): string => String((shown[at] as { _key?: unknown })._key);
  const selected = shown.findIndex((row) => isRecord(row) && row['_key'] === query.get('key'));
  const goTo = (change: { readonly filters?: readonly Filter[]; readonly page?: number }): void =>
    go(
      pathTo(['browse', namespace, name], {
        filter: writeFilters(change.filters ?? filters),
        page: change.page ? String(change.page) : undefined,
      }),
    );
  const step = (by: number): void => {
    const next = Math.min(shown.length - 1, Math.max(0, selected + by));
    if (shown.length > 0) onShow(keyOf(next));
  };
  useKeys({ j: () => step(1), k: () => step(-1), n: onNew });

  const first = page * pageRows;
  return (
    <div className="lst">
      <div className="bar">
        <FilterBar
          collection={collection}
          filters={filters}
          onChange={(next) => goTo({ filters: next })}
        />
        <div className="grow" />
        <Link
          className="btn quiet sm hide-m"
          href={pathTo(['query'], {
            text: selectionText({
              collection: name,
              filters,
              order: collection.sql?.primaryKey,
              offset: 0,
              count: 100,
            }),
            namespace,
          })}
        >
          <Icon name="query" isSmall />
          {text.asAql}
        </Link>
        {isWritable(collection) && (
          <>
            <button className="btn quiet sm hide-s" onClick={onImport}>
              <Icon name="upload" isSmall />
              {text.import}
            </button>
            <button className="btn sm" onClick={onNew}>
              <Icon name="plus" isSmall />
              {text.document}
            </button>
          </>
        )}
      </div>
      <div className="lst-body">
        {response.error !== null && <Failure error={response.error} onRetry={response.refetch} />}
        {response.error === null && response.isPending && <Loading rows={12} />}
        {response.isSuccess && shown.length === 0 && (
          <Empty
            title={filters.length === 0 ? text.nothing : text.nothingFits}
            why={filters.length === 0 ? text.nothingWhy : text.nothingFitsWhy}
          />
        )}
        {response.error === null && shown.length > 0 && (
          <ResultGrid
            rows={shown}
            label={name}
            hidden={
              collection.sql !== undefined && collection.columns !== undefined
                ? [...derived, '_key']
                : derived
            }
            declared={collection.columns}
            firstNumber={first + 1}
            selected={selected}
            onSelect={(at) => collection.sql?.kind !== 'view' && onShow(keyOf(at))}
          />
        )}
      </div>
      <div className="pg cap">
        <span>
          {shown.length > 0 &&
            text.range(format.number(first + 1), format.number(first + shown.length))}{' '}
          {filters.length === 0 && count > 0 && text.of(format.number(count))}
        </span>
        <div className="grow" />
        <button
          className="btn quiet sm ic"
          aria-label={text.previous}
          disabled={page === 0}
          onClick={() => goTo({ page: page - 1 })}
        >
          <Icon name="left" isSmall />
        </button>
        <button
          className="btn quiet sm ic"
          aria-label={text.next}
          disabled={rows.length <= pageRows}
          onClick={() => goTo({ page: page + 1 })}
        >
          <Icon name="right" isSmall />
        </button>
      </div>
    </div>
  );
}

/** Fetches one row more than the page size, to detect whether there is a next page. */
function useDocuments(
  collection: CollectionBody,
  filters: readonly Filter[],
  page: number,
): UseQueryResult<readonly unknown[]> {
  const { namespace, name } = collection;
  return useQuery({
    queryKey: ['documents', namespace, name, filters, page],
    placeholderData: keepPreviousData,
    queryFn: ({ signal }) => {
      const { text, params } = selectionQuery({
        collection: name,
        filters,
        order: collection.sql?.primaryKey,
        offset: page * pageRows,
        count: pageRows + 1,
      });
      return clientOf(namespace).query(text, params, { signal }).all();
    },
  });
}
