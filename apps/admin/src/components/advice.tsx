import { adviceText, type QueryAdvice } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { factsOf } from '../i18n/errors.ts';
import { useWords } from '../i18n/language.ts';
import { refetchAll } from '../server/api.ts';
import { clientOf } from '../server/client.ts';
import { collectionsChanged } from '../server/collections.ts';
import { Icon } from '../theme/icon.tsx';
import { GuardedButton } from './guarded-button.tsx';
import { showToast } from './toast.tsx';

const words = {
  en: {
    index: (collection: string, fields: string) =>
      `An index on ${fields} would avoid the full scan of ${collection}.`,
    shardKey: (collection: string, field: string) =>
      `The query asks every shard of ${collection}. With a filter on ${field} it would ask only one.`,
    create: 'Create the index',
    created: 'The index is ready',
  },
  de: {
    index: (collection: string, fields: string) =>
      `Mit einem Index auf ${fields} müsste ${collection} nicht ganz gelesen werden.`,
    shardKey: (collection: string, field: string) =>
      `Die Abfrage geht an alle Shards von ${collection}. Mit einem Filter auf ${field} ginge sie an einen.`,
    create: 'Index anlegen',
    created: 'Der Index ist fertig',
  },
};

interface AdviceProps {
  readonly advice: QueryAdvice;
  readonly namespace: string;
}

/** Explains how a query could be made cheaper, and offers to create the missing index. */
export function Advice({ advice, namespace }: AdviceProps): ReactElement {
  const text = useWords(words);
  const [state, setState] = useState<'open' | 'building' | 'done'>('open');
  const { type, collection, fields, statement } = advice;
  const create = async (): Promise<void> => {
    setState('building');
    try {
      const client = clientOf(namespace);
      if (statement !== undefined) await client.sql(statement);
      else await client.collection(collection).createIndex({ fields: [...fields] });
      setState('done');
      showToast(text.created);
      await Promise.all([collectionsChanged(namespace), refetchAll()]);
    } catch (error) {
      setState('open');
      showToast(factsOf(error).message);
    }
  };
  return (
    <div className="note-bar" title={adviceText(advice, namespace)}>
      <Icon name="bolt" />
      <span className="grow wrapped">
        {(type === 'create-index' ? text.index : text.shardKey)(collection, fields.join(', '))}
      </span>
      {type === 'create-index' && state !== 'done' && (
        <GuardedButton
          needs="collection:manage"
          className="btn sm"
          disabled={state === 'building'}
          onClick={() => void create()}
        >
          {text.create}
        </GuardedButton>
      )}
    </div>
  );
}
