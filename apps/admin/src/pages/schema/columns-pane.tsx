import {
  shownName,
  columnTypeText,
  type CollectionBody,
  type CollectionChangeBody,
  type ColumnBody,
} from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { stringifyJson } from '@themisdb/client';
import { FormDialog } from '../../components/form-dialog.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged, useCollections } from '../../server/collections.ts';
import { useWords } from '../../i18n/language.ts';
import { ColumnInputs } from './column-inputs.tsx';
import { words } from './texts.ts';

/**
 * A column being edited in the dialog. `oldName` distinguishes a renamed column, which keeps its values,
 * from a new one.
 */
type DraftColumn = ColumnBody & { readonly oldName?: string };

function changeOf(
  before: readonly ColumnBody[],
  draft: readonly DraftColumn[],
): CollectionChangeBody {
  const kept = new Map(
    draft.flatMap(({ oldName, name }) => (oldName === undefined ? [] : [[oldName, name] as const])),
  );
  return {
    dropColumns: before.map(({ name }) => name).filter((name) => !kept.has(name)),
    renameColumns: Object.fromEntries(kept),
    columns: draft.map(({ oldName: _, ...column }) => column),
  };
}

/** Shows the collection's declared columns. */
export function Columns({ collection }: { readonly collection: CollectionBody }): ReactElement {
  const text = useWords(words);
  const { columns = [], foreignKeys = [] } = collection;
  const { data: all } = useCollections(collection.namespace);
  const targetName = (name: string): string =>
    shownName(all?.find((each) => each.name === name) ?? { name });
  const [draft, setDraft] = useState<readonly DraftColumn[]>();
  const save = async (): Promise<void> => {
    await clientOf(collection.namespace)
      .collection(collection.name)
      .alter(changeOf(columns, draft!));
    await collectionsChanged(collection.namespace);
    setDraft(undefined);
  };
  return (
    <section className="pane flush">
      <div className="ph">
        <h2>{text.columns}</h2>
        <span className="tag">{columns.length}</span>
        <div className="end">
          <GuardedButton
            needs="collection:manage"
            className="btn sm"
            onClick={() => setDraft(columns.map((column) => ({ ...column, oldName: column.name })))}
          >
            {text.changeColumns}
          </GuardedButton>
        </div>
      </div>
      {draft !== undefined && (
        <FormDialog title={text.changeColumns} onClose={() => setDraft(undefined)} onSubmit={save}>
          <p className="dim">{text.changeColumnsWhy}</p>
          <ColumnInputs value={draft} onChange={setDraft} />
        </FormDialog>
      )}
      <div className="tw" tabIndex={0} role="region" aria-label={text.columns}>
        <table>
          <thead>
            <tr>
              <th>{text.name}</th>
              <th>{text.type}</th>
              <th>{text.traits}</th>
              <th>{text.foreignKeys}</th>
            </tr>
          </thead>
          <tbody>
            {columns.map((column) => {
              const {
                name,
                notNull,
                unique,
                default: preset,
                defaultExpression,
                generated,
              } = column;
              const key = foreignKeys.find((each) => each.column === name);
              const traits = [
                notNull && text.notNull,
                unique && text.unique,
                preset !== undefined && `= ${stringifyJson(preset)}`,
                defaultExpression && `= ${defaultExpression}`,
                generated && `${text.generated} ${generated}`,
              ];
              return (
                <tr key={name}>
                  <td className="mono m">
                    <bdi>{name}</bdi>
                  </td>
                  <td>{columnTypeText(column)}</td>
                  <td className="dim">{traits.filter(Boolean).join(', ')}</td>
                  <td className="dim">
                    {key &&
                      `${text.references} ${targetName(key.references.collection)}.${key.references.column ?? '_key'}`}
                  </td>
                </tr>
              );
            })}
          </tbody>
        </table>
      </div>
    </section>
  );
}
