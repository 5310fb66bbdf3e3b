import type { CollectionBody, ColumnBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { preview } from '../../lib/preview.ts';
import { holdsText, shownType, sqlColumnName } from '../../lib/tables.ts';
import { isWritable } from '../../server/collections.ts';
import { editMax } from './edit.ts';
import { FieldRow } from './field-row.tsx';
import { referencePath } from './references.ts';
import { isComputed, type Cell, type Cells } from './rows.ts';
import { useBrowseWords } from './texts.ts';

interface RowEditorProps {
  readonly table: CollectionBody;
  /** The stored values, or undefined for a new row. */
  readonly stored: Cells | undefined;
  /** The values that the user has changed. A save writes only these. */
  readonly edits: Cells;
  readonly onChange: (edits: Cells) => void;
}

/** A table that was not created in SQL shows its key as a column. */
const keyColumn: ColumnBody = { name: '_key', type: 'string', notNull: true };

/** Shows one input for each column, in the notation of SQL. */
export function RowEditor({ table, stored, edits, onChange }: RowEditorProps): ReactElement {
  const text = useBrowseWords();
  const columns = [...(table.sql === undefined ? [keyColumn] : []), ...table.columns!];
  const cellOf = (name: string): Cell | undefined =>
    edits.has(name) ? edits.get(name) : stored?.get(name);
  const set = (name: string, cell: Cell | undefined): void => {
    const next = new Map(edits);
    if (cell === undefined || cell === stored?.get(name)) next.delete(name);
    else next.set(name, cell);
    onChange(next);
  };
  return (
    <div className="rec">
      {columns.map((column) => {
        const name = sqlColumnName(table, column.name);
        const cell = cellOf(name);
        const isText = holdsText(column);
        const isLarge = !edits.has(name) && (cell?.length ?? 0) > editMax;
        const isFixed = column === keyColumn ? stored !== undefined : isComputed(column);
        const isReadOnly = isLarge || isFixed || !isWritable(table);
        const isNullable = column.notNull !== true;
        // An empty input means the default in a new row. Otherwise, it means null unless the column holds text.
        const empty = stored === undefined ? undefined : isText ? '' : null;
        const choices = choicesOf(column);
        const hasNullButton =
          isNullable && !isReadOnly && (stored === undefined ? hasDefault(column) : isText);
        const isDefault = cell === undefined && (hasDefault(column) || column === keyColumn);
        return (
          <FieldRow
            key={name}
            name={name}
            type={shownType(column)}
            typed={isLarge ? preview(cell) : (cell ?? '')}
            placeholder={isDefault ? 'default' : cell === '' ? undefined : 'null'}
            choices={choices && (isNullable || stored === undefined ? ['', ...choices] : choices)}
            isText={isText}
            isReadOnly={isReadOnly}
            link={referencePath(table, column.name, (each) => cellOf(sqlColumnName(table, each)))}
            onChange={(typed) => set(name, typed === '' ? empty : typed)}
          >
            {hasNullButton && cell !== null && (
              <button
                className="btn quiet sm"
                aria-label={text.setNull(name)}
                title={text.setNull(name)}
                onClick={() => set(name, null)}
              >
                null
              </button>
            )}
          </FieldRow>
        );
      })}
    </div>
  );
}

function hasDefault({ default: preset, defaultExpression, generated, sql }: ColumnBody): boolean {
  return (
    (preset ?? defaultExpression ?? generated ?? sql?.expression ?? sql?.identity) !== undefined
  );
}

function choicesOf({ type, sql }: ColumnBody): readonly string[] | undefined {
  if (type === 'bool') return ['true', 'false'];
  return type === 'string' ? sql?.enum?.labels : undefined;
}
