import type { CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { DangerDialog } from '../../components/danger-dialog.tsx';
import { showToast } from '../../components/toast.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged, isWritable } from '../../server/collections.ts';
import { go, pathTo } from '../../routing/address.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

export function DangerZone({ collection }: { readonly collection: CollectionBody }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const [asked, setAsked] = useState<'drop' | 'empty'>();
  const { namespace, name } = collection;
  const client = clientOf(namespace).collection(name);
  const count = format.number(collection.count);
  const close = (): void => setAsked(undefined);
  const drop = async (): Promise<void> => {
    await client.drop();
    showToast(text.dropped(name));
    go(pathTo(['schema', namespace]));
    await collectionsChanged(namespace);
  };
  const empty = async (): Promise<void> => {
    await client.truncate();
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
