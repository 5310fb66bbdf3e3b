import type { CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { clientOf } from '../../server/client.ts';
import { Drawer } from './drawer.tsx';
import { parseDocument } from './edit.ts';
import { JsonField } from './json-field.tsx';
import { SaveBar } from './save-bar.tsx';
import { useBrowseWords } from './texts.ts';
import { dataChanged } from './use-page.ts';
import { useUnsaved } from '../../routing/unsaved.ts';
import { Notices } from './notices.tsx';

interface NewDocumentProps {
  readonly collection: CollectionBody;
  readonly onClose: () => void;
  readonly onCreated: (key: string) => void;
}

export function NewDocument({ collection, onClose, onCreated }: NewDocumentProps): ReactElement {
  const text = useBrowseWords();
  const { namespace, name } = collection;
  const [key, setKey] = useState('');
  const blank = JSON.stringify(
    collection.type === 'edge' ? { _from: '', _to: '' } : { name: '' },
    undefined,
    2,
  );
  const [typed, setTyped] = useState(blank);
  useUnsaved(key !== '' || typed !== blank);
  const [error, setError] = useState<unknown>();
  const parsed = parseDocument(typed);
  const create = async (): Promise<void> => {
    if ('fault' in parsed) return;
    const document = parsed.value as Record<string, unknown>;
    try {
      const withKey = key.trim() === '' ? document : { ...document, _key: key.trim() };
      const { _key } = await clientOf(namespace).collection(name).insert(withKey);
      await dataChanged(namespace);
      onCreated(_key);
    } catch (reason) {
      setError(reason);
    }
  };
  return (
    <Drawer title={text.newDocument} onClose={onClose}>
      <div className="scroll">
        <Notices refused={error} />
        <section className="sect">
          <label className="l">
            {text.key} <span className="dim">{text.keyHint}</span>
            <input
              className="field mono"
              value={key}
              onChange={(event) => setKey(event.target.value)}
            />
          </label>
          <JsonField typed={typed} onChange={setTyped} />
          <SaveBar
            action={text.create}
            needs="entity:write"
            isFaulty={'fault' in parsed}
            onSave={create}
          >
            {'fault' in parsed && <span className="bad">{parsed.fault}</span>}
          </SaveBar>
        </section>
      </div>
    </Drawer>
  );
}
