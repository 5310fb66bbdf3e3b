import { columnTypeNames, type ColumnBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Checkbox, InputRows, Select, TextInput } from '../../components/inputs.tsx';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

export const blankColumn: ColumnBody = { name: '', type: 'string' };

const money = { precision: 15, scale: 2 };
const noDigits: object = { precision: undefined, scale: undefined };

interface ColumnInputsProps {
  readonly value: readonly ColumnBody[];
  readonly onChange: (columns: readonly ColumnBody[]) => void;
}

export function ColumnInputs({ value, onChange }: ColumnInputsProps): ReactElement {
  const text = useWords(words);
  return (
    <InputRows
      label={text.columns}
      add={text.addColumn}
      blank={blankColumn}
      value={value}
      onChange={onChange}
    >
      {(column, change) => (
        <>
          <TextInput
            isBare
            required
            label={text.columnName}
            value={column.name}
            onChange={(name) => change({ name: name.trim() })}
          />
          <Select<string>
            isBare
            label={text.type}
            options={columnTypeNames}
            value={column.type}
            onChange={(type) => change({ type, ...(type === 'decimal' ? money : noDigits) })}
          />
          {column.type === 'decimal' &&
            (['precision', 'scale'] as const).map((part) => (
              <TextInput
                key={part}
                isBare
                type="number"
                min={0}
                label={text[part]}
                value={String(column[part] ?? '')}
                onChange={(digits) =>
                  change({ [part]: digits === '' ? undefined : Number(digits) })
                }
              />
            ))}
          {column.default === undefined && (
            <TextInput
              isBare
              label={column.generated === undefined ? text.defaultExpression : text.generated}
              suggestions={['NOW()', 'UUID()']}
              value={column.generated ?? column.defaultExpression ?? ''}
              onChange={(expression) =>
                change({
                  [column.generated === undefined ? 'defaultExpression' : 'generated']:
                    expression || undefined,
                })
              }
            />
          )}
          <Checkbox
            label={text.notNull}
            value={column.notNull === true}
            onChange={(notNull) => change({ notNull })}
          />
          <Checkbox
            label={text.unique}
            value={column.unique === true}
            onChange={(unique) => change({ unique })}
          />
        </>
      )}
    </InputRows>
  );
}
