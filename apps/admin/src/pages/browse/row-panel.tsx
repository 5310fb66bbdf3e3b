import { useQuery } from '@tanstack/react-query';
import { themisError, type CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { copy } from '../../components/copy.ts';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { isWritable } from '../../server/collections.ts';
import { EditNotices } from './edit-notices.tsx';
import { DeleteButton } from './delete-button.tsx';
import { Drawer, DrawerButton } from './drawer.tsx';
import { titleOf } from './edit.ts';
import { Place } from './place.tsx';
import { RowEditor } from './row-editor.tsx';
import {
  changedCells,
  deleteRow,
  insertRow,
  readRow,
  updateRow,
  type Cells,
  type Row,
} from './rows.ts';
import { Changes, SaveBar } from './save-bar.tsx';
import { useBrowseWords } from './texts.ts';
import { dataChanged } from './use-page.ts';
import { useUnsaved } from '../../routing/unsaved.ts';
import type { Content } from './merge.ts';
import { Notices } from './notices.tsx';
import { useEdit, type Rebase } from './use-edit.ts';

interface RowPanelProps {
  readonly table: CollectionBody;
  readonly by: 'key' | 'urn';
  readonly value: string;
  readonly collections: readonly CollectionBody[];
  readonly onClose: () => void;
  /** Called after a write with the key that the row now has, if any. */
  readonly onWritten: (key: string | undefined) => void;
}

const noEdits: Cells = new Map();

/** The error for a statement that has succeeded without writing the row. */
const refusal = (message: string): Error => themisError('BAD_REQUEST', { message });

const rebase: Rebase<Row, Cells> = ({ base, draft: saved }, typed = noEdits, stored) => {
  const sent = new Map([...base.cells, ...saved]);
  const changed = [...new Map([...base.cells, ...typed])].filter(
    ([name, cell]) => cell !== sent.get(name) && cell !== stored.cells.get(name),
  );
  return changed.length === 0 ? undefined : { base: stored, draft: new Map(changed) };
};

export function RowPanel({
  table,
  by,
  value,
  collections,
  onClose,
  onWritten,
}: RowPanelProps): ReactElement {
  const text = useBrowseWords();
  const query = useQuery({
    queryKey: ['row', table.namespace, table.name, by, value],
    queryFn: () => readRow(table, by, value),
    gcTime: 0,
  });
  const { error, isPending, refetch } = query;
  const edit = useEdit(table.namespace, query, rebase);
  const { base: row, draft: edits = noEdits } = edit;
  const save = (content: Content, replaced: Row): Promise<void> =>
    edit.save(async () => {
      const cells = changedCells(table, replaced, content);
      if (cells.size === 0) return undefined;
      const key = await updateRow(table, replaced, cells);
      if (key !== undefined && key !== replaced.key) onWritten(key);
      if (key !== undefined) return undefined;
      const current = await readRow(table, 'key', replaced.key);
      if (current === null) throw refusal(`${text.gone}. ${text.goneWhy}`);
      if (current.rev === replaced.rev) throw refusal(text.skipped);
      return current;
    });
  const remove = async (stored: Row): Promise<void> => {
    if (await deleteRow(table, stored)) return onWritten(undefined);
    const { data: current } = await refetch();
    throw refusal(current?.rev === stored.rev ? text.skipped : text.changedSince);
  };

  const base = Object.fromEntries(row?.cells ?? []);
  const mine = { ...base, ...Object.fromEntries(edits) };
  const title = row ? titleOf(row.key, (name) => row.cells.get(name)) : value;
  const actions = row && (
    <>
      <DrawerButton icon="copy" label={text.copyUrn} onClick={() => copy(row.urn)} />
      {isWritable(table) && (
        <DeleteButton
          collection={table}
          collections={collections}
          title={title}
          remove={() => remove(row)}
          restore={() => insertRow(table, row.cells)}
          onError={edit.setRefused}
        />
      )}
    </>
  );
  return (
    <Drawer title={title} actions={actions} onClose={onClose}>
      {error !== null && <Failure error={error} onRetry={refetch} />}
      {isPending && <Loading />}
      {row === null && <Empty title={text.gone} why={text.goneWhy} />}
      {row && (
        <div className="scroll" tabIndex={-1}>
          <EditNotices
            edit={edit}
            base={base}
            mine={mine}
            versionOf={(stored) => ({ theirs: Object.fromEntries(stored.cells), rev: stored.rev })}
            onSave={save}
          />
          <section className="sect" aria-label={text.fields}>
            <RowEditor
              table={table}
              stored={row.cells}
              edits={edits}
              onChange={(next) => edit.change(next.size === 0 ? undefined : next)}
            />
            {edits.size > 0 && (
              <SaveBar onSave={() => save(mine, row)} onDiscard={edit.discard}>
                <Changes base={base} mine={mine} />
              </SaveBar>
            )}
          </section>
          <Place urn={row.urn} namespace={table.namespace} />
        </div>
      )}
    </Drawer>
  );
}

export function NewRow({
  table,
  onClose,
  onWritten,
}: Pick<RowPanelProps, 'table' | 'onClose' | 'onWritten'>): ReactElement {
  const text = useBrowseWords();
  const [cells, setCells] = useState(noEdits);
  const [refused, setRefused] = useState<unknown>();
  useUnsaved(cells.size > 0);
  const create = async (): Promise<void> => {
    const key = await insertRow(table, cells);
    if (key === undefined) throw refusal(text.skipped);
    onWritten(key);
    await dataChanged(table.namespace);
  };
  return (
    <Drawer title={text.newDocument} onClose={onClose}>
      <div className="scroll" tabIndex={-1}>
        <Notices refused={refused} />
        <section className="sect">
          <RowEditor table={table} stored={undefined} edits={cells} onChange={setCells} />
          <SaveBar action={text.create} onSave={() => create().catch(setRefused)} />
        </section>
      </div>
    </Drawer>
  );
}
