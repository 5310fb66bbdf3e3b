import type { Key, ReactElement, ReactNode } from 'react';
import { useWords } from '../words/language.ts';

export interface Column<Row> {
  /** A column without a title holds the actions of each row. */
  readonly title?: ReactNode;
  readonly cell: (row: Row) => ReactNode;
  /** Classes of its head and cells: `r` aligns right, `hide-s` leaves it out on a phone. */
  readonly className?: string;
}

interface TableProps<Row> {
  readonly label: string;
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  readonly keyOf: (row: Row) => Key;
  /** The key of the highlighted row. */
  readonly chosen?: Key | undefined;
  /** Shown in place of a table without rows. */
  readonly empty?: string;
}

/** A table of up to some hundred rows. Results of queries take `ResultGrid`. */
export function Table<Row>({
  label,
  rows,
  columns,
  keyOf,
  chosen,
  empty,
}: TableProps<Row>): ReactElement {
  const actions = useWords({ en: 'Actions', de: 'Aktionen' });
  if (rows.length === 0 && empty !== undefined) return <p className="pane dim">{empty}</p>;
  return (
    <div className="tw" tabIndex={0} role="region" aria-label={label}>
      <table>
        <thead>
          <tr>
            {columns.map(({ title, className }, at) => (
              <th key={at} className={className}>
                {title ?? <span className="sr">{actions}</span>}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)} className={keyOf(row) === chosen ? 'chosen' : undefined}>
              {columns.map(({ title, cell, className }, at) => (
                <td key={at} className={title === undefined ? 'r' : className}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
