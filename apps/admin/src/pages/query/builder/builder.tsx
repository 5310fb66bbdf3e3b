import { useQuery } from '@tanstack/react-query';
import { useMemo, useState, type ReactElement } from 'react';
import { InputRows, Select, TextInput } from '../../../components/inputs.tsx';
import { useCollections } from '../../../server/collections.ts';
import { fieldsQuery } from '../../../server/fields.ts';
import { useWords } from '../../../i18n/language.ts';
import { newTab, tabs, withTab } from '../tabs.ts';
import {
  aggregates,
  comparisons,
  emptyForm,
  fieldOf,
  type Condition,
  type Order,
  type Output,
  type QueryForm,
  type Total,
} from './form.ts';
import { readQuery, type Reading } from './read-query.ts';
import { words } from './texts.ts';
import { isGrouped, resultColumns, writeQuery } from './write-query.ts';
import './builder.css';

interface BuilderProps {
  readonly namespace: string;
  readonly query: string;
  readonly onChange: (query: string) => void;
}

/** A form that stays in sync with the query text in both directions. */
export function Builder({ namespace, query, onChange }: BuilderProps): ReactElement {
  const text = useWords(words);
  // The query text omits rows of the form that are still incomplete. The draft keeps those rows, so that they
  // stay in the form until the user edits the text directly.
  const [draft, setDraft] = useState(emptyForm);
  const reading = useMemo(
    (): Reading => (writeQuery(draft) === query ? { type: 'form', form: draft } : readQuery(query)),
    [draft, query],
  );
  const change = (form: QueryForm): void => {
    setDraft(form);
    onChange(writeQuery(form));
  };
  return (
    <section className="builder" aria-label={text.builder}>
      {reading.type === 'form' ? (
        <Form namespace={namespace} form={reading.form} onChange={change} />
      ) : (
        <div className="stack">
          <p className="dim">{text[reading.type]}</p>
          {reading.type === 'unsupported' && <code className="cut">{reading.clause}</code>}
          <button
            className="btn sm"
            onClick={() => tabs.set((before) => withTab(before, newTab()))}
          >
            {text.startOver}
          </button>
        </div>
      )}
    </section>
  );
}

interface FormProps {
  readonly namespace: string;
  readonly form: QueryForm;
  readonly onChange: (form: QueryForm) => void;
}

function Form(props: FormProps): ReactElement {
  const { namespace, form, onChange } = props;
  const text = useWords(words);
  const { data: collections = [] } = useCollections(namespace);
  return (
    <>
      <div className="builder-source">
        <Select
          label={text.collection}
          value={form.collection}
          options={collections.map(({ name }) => name)}
          names={{ '': text.choose }}
          onChange={(collection) => onChange({ ...form, collection })}
        />
        <TextInput
          label={text.limit}
          inputMode="numeric"
          value={form.limit}
          onChange={(limit) => onChange({ ...form, limit })}
        />
      </div>
      {form.collection !== '' && (
        <Clauses {...props} exists={collections.some(({ name }) => name === form.collection)} />
      )}
    </>
  );
}

function Clauses({
  namespace,
  form,
  onChange,
  exists,
}: FormProps & { readonly exists: boolean }): ReactElement {
  const text = useWords(words);
  const { data: sample = [] } = useQuery({
    ...fieldsQuery(namespace, form.collection),
    enabled: exists,
  });
  const fields = ['_key', ...sample.map(({ name }) => fieldOf([name]))];
  const set = (part: Partial<QueryForm>): void => onChange({ ...form, ...part });
  const fieldInput = (value: string, onField: (field: string) => void): ReactElement => (
    <TextInput
      isBare
      label={text.field}
      autoFocus={value === ''}
      suggestions={fields}
      value={value}
      onChange={onField}
    />
  );
  const resultNames = resultColumns(form).map(({ name }) => name);
  return (
    <>
      <InputRows<Condition>
        label={text.where}
        add={text.addCondition}
        blank={{ field: '', comparison: '==', value: '' }}
        value={form.conditions}
        onChange={(conditions) => set({ conditions })}
      >
        {(row, change, at) => (
          <>
            {at > 0 && (
              <Select
                isBare
                label={text.junction}
                options={['AND', 'OR']}
                names={text.junctions}
                value={form.junction}
                onChange={(junction) => set({ junction })}
              />
            )}
            {fieldInput(row.field, (field) => change({ field }))}
            <Select
              isBare
              label={text.comparison}
              options={comparisons}
              names={text.comparisons}
              value={row.comparison}
              onChange={(comparison) => change({ comparison })}
            />
            <TextInput
              isBare
              label={text.value}
              value={row.value}
              onChange={(value) => change({ value })}
            />
          </>
        )}
      </InputRows>
      <InputRows<Output>
        label={isGrouped(form) ? text.groupBy : text.show}
        add={text.addColumn}
        blank={{ field: '' }}
        value={form.columns}
        onChange={(columns) => set({ columns })}
      >
        {(row, change) => fieldInput(row.field, (field) => change({ field, name: undefined }))}
      </InputRows>
      <InputRows<Total>
        label={text.totals}
        add={text.addTotal}
        blank={{ aggregate: 'COUNT', field: '' }}
        value={form.totals}
        onChange={(totals) => set({ totals })}
      >
        {(row, change) => (
          <>
            <Select
              isBare
              label={text.aggregate}
              options={aggregates}
              names={text.aggregates}
              value={row.aggregate}
              onChange={(aggregate) => change({ aggregate, name: undefined })}
            />
            {row.aggregate !== 'COUNT' && (
              <TextInput
                isBare
                label={text.field}
                suggestions={fields}
                value={row.field}
                onChange={(field) => change({ field, name: undefined })}
              />
            )}
          </>
        )}
      </InputRows>
      <InputRows<Order>
        label={text.sort}
        add={text.addOrder}
        blank={{ field: isGrouped(form) ? resultNames.at(-1)! : '', direction: 'DESC' }}
        value={form.orders}
        onChange={(orders) => set({ orders })}
      >
        {(row, change) => (
          <>
            {isGrouped(form) ? (
              <Select
                isBare
                label={text.field}
                options={resultNames}
                names={{ '': text.choose }}
                value={resultNames.includes(row.field) ? row.field : ''}
                onChange={(field) => change({ field })}
              />
            ) : (
              fieldInput(row.field, (field) => change({ field }))
            )}
            <Select
              isBare
              label={text.direction}
              options={['ASC', 'DESC']}
              names={text.directions}
              value={row.direction}
              onChange={(direction) => change({ direction })}
            />
          </>
        )}
      </InputRows>
    </>
  );
}
