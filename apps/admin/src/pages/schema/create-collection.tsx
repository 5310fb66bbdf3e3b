import type { CollectionSpecBody, ColumnBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { FormDialog } from '../../components/form-dialog.tsx';
import { TextInput, Checkbox } from '../../components/inputs.tsx';
import { Segments } from '../../components/segments.tsx';
import { showToast } from '../../components/toast.tsx';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { go, pathTo } from '../../routing/address.ts';
import { useWords } from '../../i18n/language.ts';
import { blankColumn, ColumnInputs } from './column-inputs.tsx';
import { EncryptionInputs, encryptionOf, type EncryptedField } from './encryption.tsx';
import { blankVector, VectorInputs, type VectorShape } from './vector-inputs.tsx';
import { words } from './texts.ts';

interface CollectionForm {
  readonly name: string;
  readonly kind: 'documents' | 'rows' | 'edges' | 'vectors' | 'points';
  readonly columns: readonly ColumnBody[];
  readonly vector: VectorShape;
  readonly retentionDays: string;
  readonly shardKey: string;
  readonly disjoint: boolean;
  readonly encrypted: readonly EncryptedField[];
}

const blank: CollectionForm = {
  name: '',
  kind: 'documents',
  columns: [blankColumn],
  vector: blankVector,
  retentionDays: '',
  shardKey: '',
  disjoint: false,
  encrypted: [],
};

interface CreateCollectionProps {
  readonly namespace: string;
  readonly onClose: () => void;
}

export function CreateCollection({ namespace, onClose }: CreateCollectionProps): ReactElement {
  const text = useWords(words);
  const [form, setForm] = useState(blank);
  const set = (part: Partial<CollectionForm>): void => setForm({ ...form, ...part });
  const create = async (): Promise<void> => {
    await clientOf(namespace).createCollection({ ...specOf(form), ...shardKeyOf(form) });
    await collectionsChanged(namespace);
    onClose();
    showToast(text.created(form.name));
    go(pathTo(['browse', namespace, form.name]));
  };
  return (
    <FormDialog
      title={text.create}
      action={text.createAction}
      isReady={form.name !== ''}
      onClose={onClose}
      onSubmit={create}
    >
      <TextInput
        label={text.name}
        autoFocus
        value={form.name}
        onChange={(name) => set({ name: name.trim() })}
      />
      <Segments
        label={text.kind}
        value={form.kind}
        onChange={(kind) => set({ kind })}
        options={[
          ['documents', text.documents, 'braces'],
          ['rows', text.rows, 'table'],
          ['edges', text.edges, 'edge'],
          ['vectors', text.vectors, 'vector'],
          ['points', text.points, 'series'],
        ]}
      />
      <p className="dim">{text[`${form.kind}Why`]}</p>
      {form.kind === 'rows' && (
        <ColumnInputs value={form.columns} onChange={(columns) => set({ columns })} />
      )}
      {form.kind === 'vectors' && (
        <VectorInputs value={form.vector} onChange={(vector) => set({ vector })} />
      )}
      <TextInput
        label={text.shardKeyInput}
        value={form.shardKey}
        onChange={(shardKey) => set({ shardKey: shardKey.trim() })}
      />
      {form.kind === 'edges' && form.shardKey !== '' && (
        <Checkbox
          label={text.disjoint}
          value={form.disjoint}
          onChange={(disjoint) => set({ disjoint })}
        />
      )}
      {form.kind === 'points' ? (
        <TextInput
          label={text.retention}
          type="number"
          min={1}
          value={form.retentionDays}
          onChange={(retentionDays) => set({ retentionDays })}
        />
      ) : (
        <EncryptionInputs value={form.encrypted} onChange={(encrypted) => set({ encrypted })} />
      )}
    </FormDialog>
  );
}

function shardKeyOf({ kind, shardKey, disjoint }: CollectionForm): Partial<CollectionSpecBody> {
  return shardKey === '' ? {} : { shardKey, ...(kind === 'edges' && { disjoint }) };
}

function specOf({
  name,
  kind,
  columns,
  vector,
  retentionDays,
  encrypted,
}: CollectionForm): CollectionSpecBody {
  if (kind === 'points')
    return {
      name,
      model: 'timeseries',
      ...(retentionDays !== '' && { retention: `P${retentionDays}D` }),
    };
  const models = {
    documents: {},
    rows: { model: 'relational', columns },
    edges: { type: 'edge' },
    vectors: { model: 'vector', vector },
  } as const;
  return {
    name,
    ...models[kind],
    ...(encrypted.length > 0 && { encryption: encryptionOf(encrypted) }),
  };
}
