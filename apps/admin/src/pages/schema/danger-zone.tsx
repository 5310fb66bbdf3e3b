import { shownName, type CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { DangerDialog } from '../../components/danger-dialog.tsx';
import { showToast } from '../../components/toast.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged, isWritable } from '../../server/collections.ts';
import { go, pathTo } from '../../routing/address.ts';
import { useFormat } from '../../i18n/format.ts';
import { useLanguage } from '../../i18n/language.ts';
import { words } from './texts.ts';
import { isTable, tableName } from '../../lib/tables.ts';

const tableWords = {
  en: {
    drop: 'Drop the table',
    dropWhy: (count: string) => `This permanently deletes all rows (about ${count}) and indexes.`,
    empty: 'Remove all rows',
    emptyWhy: (count: string) =>
      `This permanently deletes all rows (about ${count}). The definition is kept.`,
  },
  de: {
    drop: 'Tabelle löschen',
    dropWhy: (count: string) => `Alle Zeilen (etwa ${count}) und Indexe sind dann endgültig weg.`,
    empty: 'Alle Zeilen entfernen',
    emptyWhy: (count: string) =>
      `Alle Zeilen (etwa ${count}) sind dann endgültig weg. Die Definition bleibt.`,
  },
};

const viewWords = {
  en: { drop: 'Drop the view', dropWhy: () => 'The tables that it reads are kept.' },
  de: { drop: 'Sicht löschen', dropWhy: () => 'Die Tabellen, die sie liest, bleiben.' },
};

export function DangerZone({ collection }: { readonly collection: CollectionBody }): ReactElement {
  const language = useLanguage();
  const text = {
    ...words[language],
    ...(isTable(collection) && tableWords[language]),
    ...(!isWritable(collection) && viewWords[language]),
  };
  const format = useFormat();
  const [asked, setAsked] = useState<'drop' | 'empty'>();
  const { namespace } = collection;
  const name = shownName(collection);
  const client = clientOf(namespace).collection(collection.name);
  const count = format.number(collection.count);
  const close = (): void => setAsked(undefined);
  const drop = async (): Promise<void> => {
    await client.drop();
    showToast(text.dropped(name));
    go(pathTo(['schema', namespace]));
    await collectionsChanged(namespace);
  };
  const empty = async (): Promise<void> => {
    await (collection.sql === undefined
      ? client.truncate()
      : clientOf(namespace).sql(`TRUNCATE ${tableName(collection)}`));
    showToast(text.emptied(name));
    close();
    await collectionsChanged(namespace);
  };
  const common = { name, instruction: text.typeName(name), keep: text.keep, onClose: close };
  return (
    <section className="pane" aria-label={text.danger}>
      <div className="row wrap">
        {isWritable(collection) && (
          <GuardedButton
            needs="collection:manage"
            className="btn danger"
            onClick={() => setAsked('empty')}
          >
            {text.empty} …
          </GuardedButton>
        )}
        <GuardedButton
          needs="collection:manage"
          className="btn danger"
          onClick={() => setAsked('drop')}
        >
          {text.drop} …
        </GuardedButton>
      </div>
      {asked === 'drop' && (
        <DangerDialog
          {...common}
          title={text.dropAction(name)}
          loss={text.dropWhy(count)}
          onConfirm={drop}
        />
      )}
      {asked === 'empty' && (
        <DangerDialog
          {...common}
          title={text.emptyAction(name)}
          loss={text.emptyWhy(count)}
          onConfirm={empty}
        />
      )}
    </section>
  );
}
