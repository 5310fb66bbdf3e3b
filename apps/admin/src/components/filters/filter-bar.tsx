import Popover from '@mui/material/Popover';
import { useQuery } from '@tanstack/react-query';
import type { CollectionBody } from '@themisdb/protocol';
import { useState, type FormEvent, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { preview } from '../../lib/preview.ts';
import { fieldsQuery } from '../../server/fields.ts';
import { useWords } from '../../i18n/language.ts';
import { valueOf } from '../../lib/typed-value.ts';
import { operators, type Filter, type Operator } from './filters.ts';
import { words } from './texts.ts';
import { sqlOperator } from './sql-selection.ts';
import './filters.css';

interface FilterBarProps {
  readonly collection: CollectionBody;
  /** Whether the filters become SQL, which reads each value by the type of its column. */
  readonly isSql?: boolean;
  readonly filters: readonly Filter[];
  readonly onChange: (filters: readonly Filter[]) => void;
}

export function FilterBar({
  collection,
  isSql = false,
  filters,
  onChange,
}: FilterBarProps): ReactElement {
  const text = useWords(words);
  const [anchor, setAnchor] = useState<HTMLElement | null>(null);
  return (
    <>
      {filters.map((filter, at) => (
        <span key={at} className="chipf">
          <bdi className="m">{filter.field}</bdi>
          <span>{isSql ? sqlOperator(filter.operator) : filter.operator}</span>
          <bdi className="mono">{preview(filter.value, 30)}</bdi>
          <button
            aria-label={text.remove(filter.field)}
            onClick={() => onChange(filters.filter((_, other) => other !== at))}
          >
            <Icon name="close" isSmall />
          </button>
        </span>
      ))}
      <button
        className="btn quiet sm"
        aria-haspopup="dialog"
        onClick={(event) => setAnchor(event.currentTarget)}
      >
        <Icon name="plus" isSmall />
        {text.filter}
      </button>
      <Popover
        open={anchor !== null}
        anchorEl={anchor}
        onClose={() => setAnchor(null)}
        anchorOrigin={{ vertical: 'bottom', horizontal: 'left' }}
        slotProps={{ paper: { role: 'dialog', 'aria-label': text.addFilter } }}
      >
        <FilterForm
          collection={collection}
          isSql={isSql}
          onAdd={(filter) => {
            setAnchor(null);
            onChange([...filters, filter]);
          }}
        />
      </Popover>
    </>
  );
}

interface FilterFormProps {
  readonly collection: CollectionBody;
  readonly isSql: boolean;
  readonly onAdd: (filter: Filter) => void;
}

function FilterForm({ collection, isSql, onAdd }: FilterFormProps): ReactElement {
  const text = useWords(words);
  const { data: fields = [] } = useQuery({
    ...fieldsQuery(collection.namespace, collection.name),
    enabled: !isSql,
  });
  const [field, setField] = useState('');
  const [operator, setOperator] = useState<Operator>('==');
  const [typed, setTyped] = useState('');
  const add = (event: FormEvent): void => {
    event.preventDefault();
    const parsed = valueOf(typed)?.value ?? null;
    // A key such as 1 is a string, and so is a postcode in a field that has only strings.
    const holdsText =
      field.trim() === '_key' ||
      fields.some(
        ({ name, type, others }) =>
          name === field.trim() && type === 'string' && others.every((each) => each === 'null'),
      );
    const keepsText = isSql || (holdsText && typeof parsed !== 'string');
    const value = keepsText && parsed !== null ? typed : parsed;
    if (field.trim() !== '') onAdd({ field: field.trim(), operator, value });
  };
  return (
    <form className="filter-form" onSubmit={add}>
      <label className="l">
        {isSql ? text.column : text.field}
        <input
          className="field"
          list="fields"
          autoFocus
          autoComplete="off"
          value={field}
          onChange={(event) => setField(event.target.value)}
        />
      </label>
      <datalist id="fields">
        {(isSql ? collection.columns! : [{ name: '_key' }, ...fields]).map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <label className="l">
        {text.operator}
        <select
          className="field"
          value={operator}
          onChange={(event) => setOperator(event.target.value as Operator)}
        >
          {operators.map((name) => (
            <option key={name} value={name}>
              {isSql ? sqlOperator(name) : name}
            </option>
          ))}
        </select>
      </label>
      <label className="l">
        {text.value}
        <input
          className="field mono"
          autoComplete="off"
          title={isSql ? text.sqlValueHint : text.valueHint}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
        />
      </label>
      <button className="btn main-act">{text.add}</button>
    </form>
  );
}
