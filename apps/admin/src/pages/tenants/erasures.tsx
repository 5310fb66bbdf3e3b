import type { ErasureStatus } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { copy } from '../../components/copy.ts';
import { useHasPermission } from '../../components/guarded-button.tsx';
import { NamespaceMenu } from '../../components/namespace-menu.tsx';
import { Loaded, Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { missingPermission } from '../../i18n/errors.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { useStore } from '../../lib/store.ts';
import { useResponse } from '../../server/api.ts';
import { currentNamespace, rememberNamespace } from '../../server/namespaces.ts';

const shownMax = 200;

const words = {
  en: {
    title: 'Erasures',
    none: 'Nobody has been erased here. Use themisdb erase.',
    state: 'State',
    states: { erasing: 'Erasing the history', purging: 'Purging the files', done: 'Done' },
    time: 'Time',
    collection: 'Collection',
    rows: 'Rows',
    by: 'Requested by',
    receipt: 'Receipt',
    copy: 'Copy',
  },
  de: {
    title: 'Löschungen',
    none: 'Hier wurde niemand gelöscht. Dazu dient themisdb erase.',
    state: 'Zustand',
    states: { erasing: 'Bereinigt den Verlauf', purging: 'Bereinigt die Dateien', done: 'Fertig' },
    time: 'Zeit',
    collection: 'Collection',
    rows: 'Zeilen',
    by: 'Verlangt von',
    receipt: 'Beleg',
    copy: 'Kopieren',
  },
};

/** The latest erasures of the current namespace, with their receipts. */
export function Erasures(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const denied = useWords(missingPermission('entity:erase'));
  const namespace = useStore(currentNamespace);
  const mayErase = useHasPermission('entity:erase');
  const list = useResponse<{ readonly erasures: readonly ErasureStatus[] }>('/erasures', {
    namespace,
    isEnabled: mayErase === true,
    everyMs: 10_000,
  });
  const columns: Column<ErasureStatus>[] = [
    {
      title: text.state,
      cell: ({ state }) => (
        <Status state={state === 'done' ? 'fine' : 'attention'}>{text.states[state]}</Status>
      ),
    },
    { title: text.time, cell: ({ erased_at }) => format.dateTime(new Date(erased_at)) },
    { title: text.collection, cell: ({ collection }) => collection },
    {
      title: text.rows,
      className: 'r',
      cell: ({ effects }) =>
        format.number(effects.reduce((sum, each) => sum + each.removed + each.already_deleted, 0)),
    },
    { title: text.by, cell: ({ requested_by }) => requested_by },
    {
      title: text.receipt,
      cell: (erasure) =>
        erasure.state === 'done' && (
          <button
            type="button"
            className="btn quiet sm"
            onClick={() => copy(JSON.stringify(erasure, undefined, 2))}
          >
            {text.copy}
          </button>
        ),
    },
  ];
  return (
    <Pane
      title={text.title}
      actions={<NamespaceMenu namespace={namespace} onChange={rememberNamespace} />}
      isFlush={mayErase !== false}
    >
      {mayErase === false ? (
        <p>{denied}</p>
      ) : (
        <Loaded query={list}>
          {({ erasures }) => (
            <Table
              label={text.title}
              rows={erasures.slice(-shownMax).toReversed()}
              keyOf={({ id }) => id}
              empty={text.none}
              columns={columns}
            />
          )}
        </Loaded>
      )}
    </Pane>
  );
}
