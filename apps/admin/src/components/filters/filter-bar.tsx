import Popover from '@mui/material/Popover';
import type { CollectionBody } from '@themisdb/protocol';
import { useState, type FormEvent, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { preview } from '../../lib/preview.ts';
import { useFields } from '../../server/fields.ts';
import { useWords } from '../../i18n/language.ts';
import { valueOf } from '../../lib/typed-value.ts';
import { operators, type Filter, type Operator } from './filters.ts';
import { words } from './texts.ts';
import './filters.css';

interface FilterBarProps {
  readonly collection: CollectionBody;
  readonly filters: readonly Filter[];
  readonly onChange: (filters: readonly Filter[]) => void;
}

export function FilterBar({ collection, filters, onChange }: FilterBarProps): ReactElement {
  const text = useWords(words);
  const [anchor, setAnchor] = useState<HTMLElement | null>(null);
  return (
    <>
      {filters.map((filter, at) => (
        <span key={at} className="chipf">
          <bdi className="m">{filter.field}</bdi>
          <span>{filter.operator}</span>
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
  readonly onAdd: (filter: Filter) => void;
}

function FilterForm({ collection, onAdd }: FilterFormProps): ReactElement {
  const text = useWords(words);
  const { data: fields = [] } = useFields(collection.namespace, collection.name);
  const [field, setField] = useState('');
  const [operator, setOperator] = useState<Operator>('==');
  const [typed, setTyped] = useState('');
  const add = (event: FormEvent): void => {
    event.preventDefault();
    if (field.trim() !== '')
      onAdd({ field: field.trim(), operator, value: valueOf(typed)?.value ?? null });
  };
  return (
    <form className="filter-form" onSubmit={add}>
      <label className="l">
        {text.field}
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
        {['_key', ...fields.map(({ name }) => name)].map((name) => (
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
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <label className="l">
        {text.value}
        <input
          className="field mono"
          autoComplete="off"
          title={text.valueHint}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
        />
      </label>
      <button className="btn main-act">{text.add}</button>
    </form>
  );
}
