import { useQuery } from '@tanstack/react-query';
import { shownName, type CollectionBody } from '@themisdb/protocol';
import { useMemo, useState, type ReactElement } from 'react';
import { InputRows, Select, TextInput } from '../../../components/inputs.tsx';
import { holdsText, isTable, sqlColumnName, tableName } from '../../../lib/tables.ts';
import { useCollections } from '../../../server/collections.ts';
import { fieldsQuery } from '../../../server/fields.ts';
import { useWords } from '../../../i18n/language.ts';
import { newTab, tabs, withTab } from '../tabs.ts';
import {
  aggregates,
  comparisons,
  emptyForm,
  fieldOf,
  isGrouped,
  resultColumns,
  type Condition,
  type Order,
  type Output,
  type QueryForm,
  type Reading,
  type Total,
} from './form.ts';
import { readQuery, writeQuery } from './query-text.ts';
import { words } from './texts.ts';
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
  const chosen = collections.find((each) =>
    form.language === 'sql'
      ? [form.collection, `public.${form.collection}`].includes(tableName(each))
      : each.name === form.collection,
  );
  const choose = (name: string): void => {
    const collection = collections.find((each) => each.name === name)!;
    const language = isTable(collection) ? 'sql' : 'aql';
    // The languages spell comments, fields and values differently.
    const kept = language === form.language ? form : { ...emptyForm, limit: form.limit };
    onChange({ ...kept, language, collection: language === 'sql' ? tableName(collection) : name });
  };
  return (
    <>
      <div className="builder-source">
        <Select
          label={text.collection}
          value={chosen?.name ?? form.collection}
          options={collections.map(({ name }) => name)}
          names={{
            '': text.choose,
            ...Object.fromEntries(collections.map((each) => [each.name, shownName(each)])),
          }}
          onChange={choose}
        />
        <TextInput
          label={text.limit}
          inputMode="numeric"
          value={form.limit}
          onChange={(limit) => onChange({ ...form, limit })}
        />
      </div>
      {form.collection !== '' && <Clauses {...props} chosen={chosen} />}
    </>
  );
}

function Clauses({
  namespace,
  form,
  onChange,
  chosen,
}: FormProps & { readonly chosen: CollectionBody | undefined }): ReactElement {
  const text = useWords(words);
  const columns =
    form.language === 'sql'
      ? chosen?.columns?.map((column) => ({ ...column, name: sqlColumnName(chosen, column.name) }))
      : undefined;
  const { data: sample = [] } = useQuery({
    ...fieldsQuery(namespace, chosen?.name ?? ''),
    enabled: chosen !== undefined && columns === undefined,
  });
  const isText = (field: string): boolean =>
    columns?.some((column) => column.name === field && holdsText(column)) ?? false;
  const fieldLabel = form.language === 'sql' ? text.column : text.field;
  const fields = columns?.map(({ name }) => name) ?? [
    '_key',
    ...sample.map(({ name }) => fieldOf([name])),
  ];
  const set = (part: Partial<QueryForm>): void => onChange({ ...form, ...part });
  const fieldInput = (value: string, onField: (field: string) => void): ReactElement => (
    <TextInput
      isBare
      label={fieldLabel}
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
            {fieldInput(row.field, (field) => change({ field, isText: isText(field) }))}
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
              onChange={(value) => change({ value, isText: isText(row.field) })}
            />
          </>
        )}
      </InputRows>
      <InputRows<Output>
        label={isGrouped(form) ? text.groupBy : text.show}
        add={text.addColumn}
        blank={{ field: '' }}
        value={form.columns}
        onChange={(outputs) => set({ columns: outputs })}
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
                label={fieldLabel}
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
                label={fieldLabel}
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
