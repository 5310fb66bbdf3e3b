import type { CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { cellOf } from '../../lib/columns.ts';
import { ResultGrid } from '../../components/grid/result-grid.tsx';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { useFormat } from '../../i18n/format.ts';
import { FilterBar } from '../../components/filters/filter-bar.tsx';
import {
  readFilters,
  selectionText,
  writeFilters,
  type Filter,
  type Sort,
} from '../../components/filters/filters.ts';
import { useBrowseWords } from './texts.ts';
import { isWritable } from '../../server/collections.ts';
import { sqlSelection } from '../../components/filters/sql-selection.ts';
import { isTable, sqlColumnName } from '../../lib/tables.ts';
import { referencePath } from './references.ts';
import { pageRows, usePage } from './use-page.ts';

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
  const text = useBrowseWords();
  const format = useFormat();
  const { namespace, name, count } = collection;
  const { query } = useAddress();
  const filters = readFilters(query.get('filter'));
  const page = Math.max(0, Number(query.get('page')) || 0);
  const sortedBy = query.get('sort');
  const sort =
    sortedBy === null ? undefined : { field: sortedBy, isDescending: query.has('descending') };
  const response = usePage(collection, { filters, sort }, page);
  const { rows = [], keys = [], columns } = response.data ?? {};
  const shown = rows.slice(0, pageRows);
  const open = (at: number): void => {
    const key = keys[at];
    if (typeof key === 'string') onShow(key);
  };
  const selected = keys.findIndex((key) => key !== null && key === query.get('key'));
  const goTo = (change: {
    readonly filters?: readonly Filter[];
    readonly sort?: Sort | undefined;
    readonly page?: number;
  }): void => {
    const next = { filters, sort, page: 0, ...change };
    go(
      pathTo(['browse', namespace, name], {
        filter: writeFilters(next.filters),
        sort: next.sort?.field,
        descending: next.sort?.isDescending === true ? '1' : undefined,
        page: next.page === 0 ? undefined : String(next.page),
      }),
    );
  };
  const step = (by: number): void => {
    const next = Math.min(shown.length - 1, Math.max(0, selected + by));
    open(next);
  };
  // While there is nothing to save, Ctrl S must not make the browser save the page.
  useKeys({ j: () => step(1), k: () => step(-1), n: onNew, 'Ctrl+s': () => {} });

  const queryText = isTable(collection)
    ? `${sqlSelection(collection, filters, '*', sort)}\nLIMIT 100`
    : selectionText({ collection: name, filters, sort, offset: 0, count: 100 });
  const linkOf = (row: unknown, column: string): string | undefined =>
    referencePath(collection, sqlColumnName(collection, column), (attribute) =>
      cellOf(row, sqlColumnName(collection, attribute)),
    );
  const emptyWhy = isWritable(collection) ? text.nothingWhy : '';
  const first = page * pageRows;
  return (
    <div className="lst">
      <div className="bar">
        <FilterBar
          collection={collection}
          isSql={isTable(collection)}
          filters={filters}
          onChange={(next) => goTo({ filters: next })}
        />
        <div className="grow" />
        <Link
          className="btn quiet sm hide-s"
          href={pathTo(['query'], { text: queryText, namespace })}
        >
          <Icon name="query" isSmall />
          {text.asQuery}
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
        {response.isSuccess && shown.length === 0 && page > 0 && (
          <Empty title={text.pastEnd} why="">
            <button className="btn" onClick={() => goTo({})}>
              {text.firstPage}
            </button>
          </Empty>
        )}
        {response.isSuccess && shown.length === 0 && page === 0 && (
          <Empty
            title={filters.length === 0 ? text.nothing : text.nothingFits}
            why={filters.length === 0 ? emptyWhy : text.nothingFitsWhy}
          />
        )}
        {response.error === null && shown.length > 0 && (
          <ResultGrid
            rows={shown}
            label={name}
            hidden={isTable(collection) ? undefined : derived}
            declared={columns}
            linkOf={linkOf}
            firstNumber={first + 1}
            selected={selected}
            onSelect={open}
            sorting={{ sort, onSort: (next) => goTo({ sort: next }) }}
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
