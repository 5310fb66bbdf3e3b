import type { CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { FormDialog } from '../../components/form-dialog.tsx';
import { showToast } from '../../components/toast.tsx';
import { clientOf } from '../../server/client.ts';
import { DrawerButton } from './drawer.tsx';
import { dependentsOf, triggersOf } from './references.ts';
import { useBrowseWords } from './texts.ts';
import { dataChanged } from './use-page.ts';

interface DeleteButtonProps {
  readonly collection: CollectionBody;
  readonly collections: readonly CollectionBody[];
  /** The name of the row or document in messages. */
  readonly title: string;
  readonly remove: () => Promise<void>;
  readonly restore: () => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

/** Deletes at once and offers Undo. Undo cannot reverse a cascade or the work of a trigger, so then it asks first. */
export function DeleteButton(props: DeleteButtonProps): ReactElement {
  const { collection, collections, title, remove, restore, onError } = props;
  const { namespace } = collection;
  const text = useBrowseWords();
  const [warning, setWarning] = useState<string>();
  const undo = async (): Promise<void> => {
    await restore();
    await dataChanged(namespace);
  };
  const removeWith = async (action?: Parameters<typeof showToast>[1]): Promise<void> => {
    await remove();
    showToast(text.deleted(title), action);
    await dataChanged(namespace);
  };
  const begin = async (): Promise<void> => {
    const found = dependentsOf(collection, collections, await clientOf(namespace).graphs());
    if (found.length > 0) return setWarning(text.cascades(found.join(', ')));
    const triggers = await triggersOf(collection, collections);
    if (triggers.length > 0) setWarning(text.hasTriggers(triggers.join(', ')));
    else await removeWith({ label: text.undo, run: undo });
  };
  return (
    <>
      <DrawerButton icon="trash" label={text.delete} onClick={() => void begin().catch(onError)} />
      {warning !== undefined && (
        <FormDialog
          title={text.deleteTitle(title)}
          action={text.delete}
          isDangerous
          onClose={() => setWarning(undefined)}
          onSubmit={() => removeWith()}
        >
          <p className="dim">{warning}</p>
        </FormDialog>
      )}
    </>
  );
}
