import type { Key, ReactElement, ReactNode } from 'react';
import { useWords } from '../i18n/language.ts';

export interface Column<Row> {
  /** A column without a title holds the actions of each row. */
  readonly title?: ReactNode;
  readonly cell: (row: Row) => ReactNode;
  /** CSS classes for the header and cells: `r` aligns right, and `hide-s` hides the column on phones. */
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

/** A table for up to a few hundred rows. Query results use `ResultGrid` instead. */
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
