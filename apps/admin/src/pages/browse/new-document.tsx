import { type CollectionBody, type ColumnBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { FailureBar } from '../../components/states.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { clientOf, queryClient } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { keyLabel, useKeys } from '../../shell/keys.ts';
import { parseDocument } from './edit.ts';
import { JsonField } from './json-editor.tsx';
import { useBrowseWords } from './texts.ts';

interface NewDocumentProps {
  readonly collection: CollectionBody;
  readonly onClose: () => void;
  readonly onCreated: (key: string) => void;
}

export function NewDocument({ collection, onClose, onCreated }: NewDocumentProps): ReactElement {
  const text = useBrowseWords();
  const { namespace, name } = collection;
  const hasSqlKey = collection.sql !== undefined && collection.columns !== undefined;
  const [key, setKey] = useState('');
  const [typed, setTyped] = useState(() => skeletonOf(collection));
  const [error, setError] = useState<unknown>();
  const parsed = parseDocument(typed);
  const create = async (): Promise<void> => {
    if ('fault' in parsed) return;
    const document = parsed.value as Record<string, unknown>;
    try {
      const withKey = key.trim() === '' ? document : { ...document, _key: key.trim() };
      const { _key } = await clientOf(namespace).collection(name).insert(withKey);
      await queryClient.invalidateQueries({ queryKey: ['documents', namespace] });
      await collectionsChanged(namespace);
      onCreated(_key);
    } catch (reason) {
      setError(reason);
    }
  };
  useKeys({ 'Ctrl+s': () => void create(), Escape: onClose });
  return (
    <aside className="drawer" aria-label={text.newDocument}>
      <div className="bar drawer-head">
        <h2 className="grow cut">{text.newDocument}</h2>
        <button className="btn quiet sm ic" aria-label={text.close} onClick={onClose}>
          <Icon name="close" isSmall />
        </button>
      </div>
      <div className="scroll">
        {error !== undefined && <FailureBar error={error} />}
        <section className="sect">
          {!hasSqlKey && (
            <label className="l">
              {text.key} <span className="dim">{text.keyHint}</span>
              <input
                className="field mono"
                value={key}
                onChange={(event) => setKey(event.target.value)}
              />
            </label>
          )}
          <JsonField typed={typed} onChange={setTyped} />
          <div className="row save-bar">
            <span className="cap grow cut bad">{'fault' in parsed && parsed.fault}</span>
            <GuardedButton
              needs="entity:write"
              className="btn sm main-act"
              disabled={'fault' in parsed}
              onClick={() => void create()}
            >
              {text.create}
              <kbd>{keyLabel('Ctrl S')}</kbd>
            </GuardedButton>
          </div>
        </section>
      </div>
    </aside>
  );
}

/** Returns a template with the attributes that the collection requires. */
function skeletonOf({ columns = [], type }: CollectionBody): string {
  // A null would override the value that the server fills in.
  const isFilledIn = ({
    default: preset,
    defaultExpression,
    generated,
    sql,
  }: ColumnBody): boolean =>
    (preset ?? defaultExpression ?? generated ?? sql?.expression ?? sql?.identity) !== undefined;
  const skeleton = {
    ...Object.fromEntries(
      columns.filter((column) => !isFilledIn(column)).map(({ name }) => [name, null]),
    ),
    ...(type === 'edge' && { _from: '', _to: '' }),
  };
  return columns.length === 0 && type !== 'edge'
    ? '{\n  "name": ""\n}'
    : JSON.stringify(skeleton, undefined, 2);
}
