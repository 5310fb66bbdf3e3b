import type { ColumnBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Checkbox, InputRows, Select, TextInput } from '../../components/inputs.tsx';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

const types = 'string int float bool timestamp date uuid json array object'.split(' ');

export const blankColumn: ColumnBody = { name: '', type: 'string' };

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
          <Select
            isBare
            label={text.type}
            options={types}
            value={column.type}
            onChange={(type) => change({ type })}
          />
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
