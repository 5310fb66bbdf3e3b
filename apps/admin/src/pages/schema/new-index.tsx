import type { CollectionBody, IndexSpecBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { FormDialog } from '../../components/form-dialog.tsx';
import { Checkbox, listOf, TextInput } from '../../components/inputs.tsx';
import { Segments } from '../../components/segments.tsx';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { useFields } from '../../server/fields.ts';
import { useWords } from '../../i18n/language.ts';
import { blankVector, VectorInputs } from './vector-inputs.tsx';
import { words } from './texts.ts';

const kinds = ['persistent', 'text', 'geo', 'vector'] as const;

const blank = {
  kind: 'persistent' as (typeof kinds)[number],
  fields: '',
  name: '',
  unique: false,
  sparse: false,
  global: false,
  stored: '',
  analyzer: 'text_en',
  vector: blankVector,
};

interface NewIndexProps {
  readonly collection: CollectionBody;
  readonly onClose: () => void;
}

export function NewIndex({
  collection: { namespace, name },
  onClose,
}: NewIndexProps): ReactElement {
  const text = useWords(words);
  const { data: known = [] } = useFields(namespace, name);
  const [form, setForm] = useState(blank);
  const set = (part: Partial<typeof blank>): void => setForm({ ...form, ...part });
  const chosen = listOf(form.fields);
  const others = known.map((field) => field.name).filter((field) => !chosen.includes(field));
  const create = async (): Promise<void> => {
    await clientOf(namespace).collection(name).createIndex(specOf(form));
    await collectionsChanged(namespace);
    onClose();
  };
  return (
    <FormDialog
      title={text.newIndex}
      action={text.createAction}
      isReady={chosen.length > 0}
      onClose={onClose}
      onSubmit={create}
    >
      <Segments
        label={text.type}
        value={form.kind}
        onChange={(kind) => set({ kind })}
        options={kinds.map((kind) => [kind, text.indexKinds[kind]] as const)}
      />
      <p className="dim">{text.indexKindsWhy[form.kind]}</p>
      <TextInput
        label={text.indexFields}
        autoFocus
        value={form.fields}
        onChange={(fields) => set({ fields })}
      />
      <div className="row wrap tight">
        {others.slice(0, 12).map((field) => (
          <button
            key={field}
            type="button"
            className="btn sm"
            onClick={() => set({ fields: [...chosen, field].join(', ') })}
          >
            <bdi className="cut fn">{field}</bdi>
          </button>
        ))}
      </div>
      {form.kind === 'persistent' && (
        <>
          <div className="row wrap wide">
            <Checkbox
              label={text.unique}
              value={form.unique}
              onChange={(unique) => set({ unique })}
            />
            <Checkbox
              label={text.sparse}
              value={form.sparse}
              onChange={(sparse) => set({ sparse })}
            />
            <Checkbox
              label={text.global}
              value={form.global}
              onChange={(global) => set({ global })}
            />
          </div>
          <TextInput
            label={text.stored}
            value={form.stored}
            onChange={(stored) => set({ stored })}
          />
        </>
      )}
      {form.kind === 'text' && (
        <TextInput
          label={text.analyzer}
          required
          suggestions={['text_en', 'text_de']}
          value={form.analyzer}
          onChange={(analyzer) => set({ analyzer })}
        />
      )}
      {form.kind === 'vector' && (
        <VectorInputs value={form.vector} onChange={(vector) => set({ vector })} />
      )}
      <TextInput
        label={text.indexName}
        value={form.name}
        onChange={(next) => set({ name: next.trim() })}
      />
    </FormDialog>
  );
}

function specOf({
  kind,
  name,
  unique,
  sparse,
  global,
  stored,
  analyzer,
  vector,
  ...typed
}: typeof blank): IndexSpecBody {
  const fields = listOf(typed.fields);
  const settings = {
    persistent: { unique, sparse, ...(global && { global }), storedValues: listOf(stored) },
    text: { analyzer },
    geo: { geoJson: fields.length === 1 },
    vector: { params: { ...vector } },
  };
  return { type: kind, fields, ...(name !== '' && { name }), ...settings[kind] };
}
