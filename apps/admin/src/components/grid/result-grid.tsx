import {
  columnResizingFeature,
  columnSizingFeature,
  createSortedRowModel,
  rowSortingFeature,
  tableFeatures,
  useTable,
  type ColumnDef,
  type RowData,
} from '@tanstack/react-table';
import { useVirtualizer } from '@tanstack/react-virtual';
import { stringifyJson } from '@themisdb/client';
import {
  memo,
  useEffect,
  useMemo,
  useRef,
  useState,
  type KeyboardEvent,
  type ReactElement,
} from 'react';
import type { SqlResponse } from '@themisdb/protocol';
import { Icon } from '../../theme/icon.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { copy } from '../copy.ts';
import { barsOf, cellOf, columnsOf, type ResultColumn } from '../../lib/columns.ts';
import { move, type Cell } from './move.ts';
import { isNumberType } from '../../lib/tables.ts';
import { preview } from '../../lib/preview.ts';
import './grid.css';
import { compareValues } from '../../lib/value-type.ts';
import { Link } from '../../routing/link.tsx';
import type { Sort } from '../filters/filters.ts';

const features = tableFeatures({
  columnSizingFeature,
  columnResizingFeature,
  rowSortingFeature,
  sortedRowModel: createSortedRowModel(),
});

type Column = ColumnDef<typeof features, RowData>;

const words = {
  en: { row: 'Row', value: 'value', sort: 'Sort by', label: 'Result' },
  de: { row: 'Zeile', value: 'Wert', sort: 'Sortieren nach', label: 'Ergebnis' },
};

interface ResultGridProps {
  readonly rows: readonly unknown[];
  readonly label?: string;
  /** The index of the selected row in `rows`. */
  readonly selected?: number | undefined;
  readonly onSelect?: (index: number) => void;
  /** The number shown at the first row. Default 1. */
  readonly firstNumber?: number;
  /** Draws one column of numbers as bars as well. */
  readonly hasBars?: boolean;
  /** Columns to hide. The array's identity must be stable across renders. */
  readonly hidden?: readonly string[] | undefined;
  /** The columns of an SQL result, whose types replace the inferred ones in the header. */
  readonly declared?: SqlResponse['columns'] | undefined;
  /** Returns the address to which a cell links, if any. */
  readonly linkOf?: (row: unknown, column: string) => string | undefined;
  /** Set if the rows are one page of many, which the owner must sort. */
  readonly sorting?: {
    readonly sort: Sort | undefined;
    readonly onSort: (sort: Sort | undefined) => void;
  };
}

const rowPx = 28;
const barPx = 96;

/** A virtualized grid that renders only the visible rows and columns. */
export function ResultGrid({
  rows,
  label,
  selected,
  onSelect,
  firstNumber = 1,
  hasBars = false,
  hidden,
  declared,
  linkOf,
  sorting,
}: ResultGridProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const found = useMemo(() => columnsOf(rows, hidden, declared), [rows, hidden, declared]);
  const bars = useMemo(() => (hasBars ? barsOf(rows, found) : undefined), [hasBars, rows, found]);
  const columns = useMemo(
    () => found.map((column) => definitionOf(column, column.name === bars?.name ? barPx : 0)),
    [found, bars?.name],
  );
  // A row can be any value, because the table only passes it to `accessorFn`.
  const data = rows as readonly RowData[];
  const table = useTable({
    features,
    columns,
    data,
    columnResizeMode: 'onChange',
  });
  const sorted = table.getRowModel().rows;
  const headers = table.getHeaderGroups()[0]?.headers ?? [];
  // Reserve space for the longest row number.
  const numberPx = 28 + 8 * format.number(firstNumber + rows.length).length;
  const scroller = useRef<HTMLDivElement>(null);
  const [active, setActive] = useState<Cell>({ row: 0, column: 0 });
  const rowVirtualizer = useVirtualizer({
    count: sorted.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => rowPx,
    paddingStart: 30,
    scrollPaddingStart: 30,
    overscan: 8,
  });
  const columnVirtualizer = useVirtualizer({
    horizontal: true,
    count: headers.length,
    getScrollElement: () => scroller.current,
    estimateSize: (at) => headers[at]!.getSize(),
    paddingStart: numberPx,
    scrollPaddingStart: numberPx,
    overscan: 3,
  });
  const widths = headers.map((header) => header.getSize()).join();
  useEffect(() => columnVirtualizer.measure(), [columnVirtualizer, widths]);

  const onKeyDown = (event: KeyboardEvent): void => {
    const size = { rows: sorted.length, columns: headers.length };
    const page = Math.floor((scroller.current?.clientHeight ?? 300) / rowPx) - 2;
    if (
      event.key === 'c' &&
      (event.ctrlKey || event.metaKey) &&
      getSelection()?.isCollapsed !== false
    ) {
      const value = cellOf(sorted[active.row]?.original, found[active.column]?.name);
      copy(typeof value === 'string' ? value : stringifyJson(value));
      return;
    }
    if (event.key === 'Enter') {
      const row = sorted[active.row];
      if (row !== undefined) onSelect?.(row.index);
      return;
    }
    const next = move(active, event.key, { ...size, page });
    if (next === undefined) return;
    event.preventDefault();
    setActive(next);
    rowVirtualizer.scrollToIndex(next.row);
    columnVirtualizer.scrollToIndex(next.column);
  };

  const seenColumns = columnVirtualizer.getVirtualItems();
  return (
    <div
      ref={scroller}
      className="vgrid"
      role="grid"
      aria-label={label ?? text.label}
      aria-rowcount={sorted.length + 1}
      aria-colcount={headers.length + 1}
      aria-activedescendant={`cell-${active.row}-${active.column}`}
      tabIndex={0}
      onKeyDown={onKeyDown}
    >
      <div
        className="vgrid-all"
        role="presentation"
        style={{ height: rowVirtualizer.getTotalSize(), width: columnVirtualizer.getTotalSize() }}
      >
        <div className="vgrid-head" role="row" aria-rowindex={1}>
          <span
            className="vgrid-number"
            role="columnheader"
            aria-colindex={1}
            style={{ width: numberPx }}
          >
            <span className="sr">{text.row}</span>
          </span>
          {seenColumns.map(({ index, start, size }) => {
            const header = headers[index]!;
            const { name, type, sqlType } = found[index]!;
            const direction = sorting
              ? directionOf(sorting.sort, name)
              : header.column.getIsSorted();
            return (
              <span
                key={header.id}
                role="columnheader"
                aria-colindex={index + 2}
                aria-sort={
                  direction === false ? 'none' : direction === 'asc' ? 'ascending' : 'descending'
                }
                className={isNumber(found[index]!) ? 'r' : ''}
                style={{ left: start, width: size }}
              >
                <button
                  tabIndex={-1}
                  title={`${text.sort} ${name ?? text.value}`}
                  onClick={
                    sorting === undefined
                      ? header.column.getToggleSortingHandler()
                      : () =>
                          sorting.onSort(
                            direction === 'desc'
                              ? undefined
                              : { field: name!, isDescending: direction === 'asc' },
                          )
                  }
                >
                  <bdi className="cut">{name ?? text.value}</bdi>
                  <span className="ty">{sqlType ?? type}</span>
                  {direction !== false && (
                    <Icon name="down" isSmall className={direction === 'asc' ? 'turned' : ''} />
                  )}
                </button>
                <i
                  className="vgrid-edge"
                  onMouseDown={header.getResizeHandler()}
                  onTouchStart={header.getResizeHandler()}
                />
              </span>
            );
          })}
        </div>
        {rowVirtualizer.getVirtualItems().map(({ index, start }) => {
          const row = sorted[index]!;
          return (
            <div
              key={row.id}
              className="vgrid-row"
              role="row"
              aria-rowindex={index + 2}
              aria-selected={row.index === selected}
              style={{ transform: `translateY(${start}px)` }}
              onClick={() => {
                setActive((before) => ({ ...before, row: index }));
                onSelect?.(row.index);
              }}
            >
              <span
                className="vgrid-number"
                role="rowheader"
                aria-colindex={1}
                style={{ width: numberPx }}
              >
                {format.number(row.index + firstNumber)}
              </span>
              {seenColumns.map((column) => (
                <GridCell
                  key={column.key}
                  id={`cell-${index}-${column.index}`}
                  value={cellOf(row.original, found[column.index]!.name)}
                  sqlType={found[column.index]!.sqlType}
                  link={linkOf?.(row.original, found[column.index]!.name ?? '')}
                  at={column.index}
                  left={column.start}
                  width={column.size}
                  isActive={active.row === index && active.column === column.index}
                  barMax={
                    bars !== undefined && found[column.index]!.name === bars.name
                      ? bars.max
                      : undefined
                  }
                />
              ))}
            </div>
          );
        })}
      </div>
    </div>
  );
}

function directionOf(sort: Sort | undefined, name: string | undefined): 'asc' | 'desc' | false {
  return sort !== undefined && sort.field === name && (sort.isDescending ? 'desc' : 'asc');
}

function definitionOf(column: ResultColumn, extraPx: number): Column {
  const isNumeric = isNumberType(column.sqlType);
  const sortKey = (row: unknown): unknown => {
    const value = cellOf(row, column.name);
    return isNumeric && typeof value === 'string' ? numberOf(value) : value;
  };
  return {
    id: JSON.stringify(column.name ?? null),
    accessorFn: (row) => cellOf(row, column.name),
    size: column.width + extraPx,
    minSize: 48,
    maxSize: 2_000,
    sortFn: (a, b) => compareValues(sortKey(a.original), sortKey(b.original)),
  };
}

/** A bigint keeps all digits of an integer. */
const numberOf = (text: string): number | bigint =>
  /^-?\d+$/.test(text) ? BigInt(text) : Number(text);

const isNumber = ({ type, sqlType }: ResultColumn): boolean =>
  type === 'int' || type === 'float' || isNumberType(sqlType);

interface GridCellProps {
  readonly id: string;
  readonly value: unknown;
  readonly sqlType: string | undefined;
  readonly link: string | undefined;
  readonly at: number;
  readonly left: number;
  readonly width: number;
  readonly isActive: boolean;
  readonly barMax: number | undefined;
}

const GridCell = memo(function GridCell({
  id,
  value,
  sqlType,
  link,
  at,
  left,
  width,
  isActive,
  barMax,
}: GridCellProps): ReactElement {
  const format = useFormat();
  const isNothing = value === null;
  const kind = typeof value === 'bigint' || isNumberType(sqlType) ? 'number' : typeof value;
  const look = isNothing ? 'null' : kind === 'number' ? 'r' : kind === 'object' ? 'mono' : '';
  // The numbers of SQL are shown as psql shows them, because many are years and ids.
  const shown =
    kind === 'number' && sqlType === undefined
      ? format.exact(value as number | bigint)
      : value === undefined
        ? ''
        : preview(value);
  return (
    <span
      id={id}
      role="gridcell"
      aria-colindex={at + 2}
      className={`${look} ${isActive ? 'active' : ''}`}
      style={{ left, width }}
    >
      {barMax !== undefined && typeof value === 'number' && (
        <i className="barc" style={{ width: `${(barPx * value) / barMax}px` }} />
      )}
      <bdi>
        {link === undefined ? (
          shown
        ) : (
          <Link href={link} tabIndex={-1} onClick={(event) => event.stopPropagation()}>
            {shown}
          </Link>
        )}
      </bdi>
    </span>
  );
});
