import type { CollectionBody, EncryptionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Checkbox, InputRows, TextInput, toggled } from '../../components/inputs.tsx';
import { Pane } from '../../components/pane.tsx';
import { Empty } from '../../components/states.tsx';
import { Table } from '../../components/table.tsx';
import { useWords } from '../../i18n/language.ts';

const words = {
  en: {
    title: 'Encrypted fields',
    add: 'Encrypt a field',
    field: 'Field',
    fieldHint: 'Field, or * for all others',
    others: 'all other fields',
    search: 'Search by index',
    noSearch: 'none: filters scan every document',
    leak: 'What a stolen disk reveals',
    length: 'the length of each value',
    none: 'No field is encrypted',
    noneWhy:
      'Encrypted fields are protected on disk, in backups and between nodes. Choose them when you create a collection. The server must run with --encryption-keys.',
    keepKey: 'Backups do not contain the key. If you lose it, these fields cannot be recovered.',
    searches: { equality: 'equal values', prefix: 'prefixes', range: 'ranges' },
    leaks: {
      equality: 'which documents have the same value',
      prefix: 'which values share a prefix',
      range: 'which values are close',
    },
    finds: 'An index finds',
  },
  de: {
    title: 'Verschlüsselte Felder',
    add: 'Feld verschlüsseln',
    field: 'Feld',
    fieldHint: 'Feld, oder * für alle anderen',
    others: 'alle anderen Felder',
    search: 'Suche per Index',
    noSearch: 'keine: Filter lesen jedes Dokument',
    leak: 'Ohne Schlüssel erkennbar',
    length: 'die Länge jedes Werts',
    none: 'Kein Feld ist verschlüsselt',
    noneWhy:
      'Verschlüsselte Felder sind auf der Platte, in Sicherungen und zwischen Knoten nicht lesbar. Sie werden beim Anlegen einer Collection gewählt, auf einem Server mit --encryption-keys.',
    keepKey: 'Keine Sicherung enthält den Schlüssel. Ohne ihn sind diese Felder verloren.',
    searches: { equality: 'gleiche Werte', prefix: 'Präfixe', range: 'Bereiche' },
    leaks: {
      equality: 'welche Dokumente denselben Wert haben',
      prefix: 'welche Werte gleich beginnen',
      range: 'welche Werte nahe beieinander liegen',
    },
    finds: 'Ein Index findet',
  },
};

export type EncryptedField = {
  readonly name: string;
  readonly searches: EncryptionBody['fields'][string];
};

export function Encryption({ collection }: { readonly collection: CollectionBody }): ReactElement {
  const text = useWords(words);
  const fields = Object.entries(collection.encryption?.fields ?? {});
  if (fields.length === 0) return <Empty title={text.none} why={text.noneWhy} />;
  return (
    <Pane isFlush title={text.title} count={fields.length} note={text.keepKey}>
      <Table
        label={text.title}
        rows={fields}
        keyOf={([name]) => name}
        columns={[
          {
            title: text.field,
            cell: ([name]) => (name === '*' ? text.others : <bdi className="mono m">{name}</bdi>),
          },
          {
            title: text.search,
            cell: ([, searches]) =>
              searches.map((search) => text.searches[search]).join(', ') || text.noSearch,
          },
          {
            title: text.leak,
            cell: ([, searches]) =>
              [text.length, ...searches.map((search) => text.leaks[search])].join('; '),
          },
        ]}
      />
    </Pane>
  );
}

interface EncryptionInputsProps {
  readonly value: readonly EncryptedField[];
  readonly onChange: (fields: readonly EncryptedField[]) => void;
}

export function EncryptionInputs({ value, onChange }: EncryptionInputsProps): ReactElement {
  const text = useWords(words);
  return (
    <InputRows<EncryptedField>
      label={text.title}
      add={text.add}
      blank={{ name: '', searches: [] }}
      value={value}
      onChange={onChange}
    >
      {(field, change) => (
        <>
          <TextInput
            isBare
            required
            autoFocus
            label={text.fieldHint}
            value={field.name}
            onChange={(name) => change({ name })}
          />
          <span className="row wrap">
            <span className="dim">{text.finds}</span>
            {(['equality', 'prefix', 'range'] as const).map((search) => (
              <Checkbox
                key={search}
                label={text.searches[search]}
                value={field.searches.includes(search)}
                onChange={(isOn) => change({ searches: toggled(field.searches, search, isOn) })}
              />
            ))}
          </span>
        </>
      )}
    </InputRows>
  );
}

export function encryptionOf(fields: readonly EncryptedField[]): EncryptionBody {
  return {
    fields: Object.fromEntries(fields.map(({ name, searches }) => [name.trim(), searches])),
  };
}
