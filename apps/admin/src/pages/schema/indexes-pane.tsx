import type { CollectionBody, IndexBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { factsOf } from '../../i18n/errors.ts';
import { Status } from '../../components/status.tsx';
import { showToast } from '../../components/toast.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { useKeys } from '../../shell/keys.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { NewIndex } from './new-index.tsx';
import { words } from './texts.ts';

interface WithCollection {
  readonly collection: CollectionBody;
}

export function IndexesPane({ collection }: WithCollection): ReactElement {
  const text = useWords(words);
  const [isMaking, setMaking] = useState(false);
  const { indexes } = collection;
  useKeys({ n: () => setMaking(true) });
  return (
    <section className="pane flush">
      <div className="ph">
        <h2>{text.indexes}</h2>
        <span className="tag">{indexes.length}</span>
        <div className="end">
          <GuardedButton
            needs="collection:manage"
            className="btn sm main-act"
            onClick={() => setMaking(true)}
          >
            <Icon name="plus" isSmall />
            {text.newIndex}
          </GuardedButton>
        </div>
      </div>
      {indexes.length === 0 ? (
        <p className="pane dim">{text.noIndexes}</p>
      ) : (
        <div className="tw" tabIndex={0} role="region" aria-label={text.indexes}>
          <table>
            <thead>
              <tr>
                <th>{text.name}</th>
                <th>{text.fields}</th>
                <th>{text.type}</th>
                <th>{text.state}</th>
                <th className="r">{text.entries}</th>
                <th className="r hide-s">{text.selectivity}</th>
                <th>
                  <span className="sr">{text.actions}</span>
                </th>
              </tr>
            </thead>
            <tbody>
              {indexes.map((index) => (
                <IndexRow key={index.id} index={index} collection={collection} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {isMaking && <NewIndex collection={collection} onClose={() => setMaking(false)} />}
    </section>
  );
}

function IndexRow({
  index,
  collection,
}: WithCollection & { readonly index: IndexBody }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { name, fields, type, state, entries, selectivity, unique, sparse } = index;
  const client = clientOf(collection.namespace).collection(collection.name);
  const restore = async (): Promise<void> => {
    const { id: _, state: __, entries: ___, selectivity: ____, ...spec } = index;
    await client.createIndex(spec);
    await collectionsChanged(collection.namespace);
  };
  const drop = async (): Promise<void> => {
    try {
      await client.dropIndex(name);
      showToast(text.indexDropped(name), { label: text.undo, run: restore });
    } catch (error) {
      showToast(factsOf(error).message);
    }
    await collectionsChanged(collection.namespace);
  };
  const kinds: Readonly<Record<string, string>> = text.indexKinds;
  const { analyzer, params } = index;
  const traits = [
    kinds[type] ?? type,
    typeof analyzer === 'string' && analyzer,
    params?.['dimension'],
    params?.['metric'],
    unique && text.unique,
    sparse && 'sparse',
    index.global && 'global',
  ].filter(Boolean);
  return (
    <tr>
      <td className="mono m">
        <bdi>{name}</bdi>
      </td>
      <td className="mono">
        <bdi>{fields.join(', ')}</bdi>
      </td>
      <td>{traits.join(', ')}</td>
      <td>
        <Status state={state === 'ready' ? 'fine' : 'working'}>{text[state]}</Status>
      </td>
      <td className="r">{format.number(entries)}</td>
      <td className="r hide-s">{format.number(selectivity * 100, 1)} %</td>
      <td className="r">
        <GuardedButton
          needs="collection:manage"
          className="btn quiet sm ic"
          aria-label={text.dropIndex(name)}
          title={text.dropIndex(name)}
          onClick={() => void drop()}
        >
          <Icon name="trash" isSmall />
        </GuardedButton>
      </td>
    </tr>
  );
}
