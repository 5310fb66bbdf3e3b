import { useQuery } from '@tanstack/react-query';
import { hasCode, stringifyJson, type Entity } from '@themisdb/client';
import type { CollectionBody } from '@themisdb/protocol';
import { useRef, useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { copy } from '../../components/copy.ts';
import { Empty, Failure, FailureBar, Loading } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { clientOf, queryClient } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { useKeys } from '../../shell/keys.ts';
import { useFormat } from '../../i18n/format.ts';
import { Conflict } from './conflict.tsx';
import { contentOf } from './edit.ts';
import { FieldsEditor } from './fields-editor.tsx';
import { JsonEditor } from './json-editor.tsx';
import { Names, Place } from './place.tsx';
import { TooLarge } from './too-large.tsx';
import { useBrowseWords } from './texts.ts';
import { isTable } from '../../lib/tables.ts';

type Content = Readonly<Record<string, unknown>>;

interface DocumentPanelProps {
  readonly collection: CollectionBody;
  /** `collection/key`, or a URN. */
  readonly reference: string;
  readonly collections: readonly CollectionBody[];
  readonly onClose: () => void;
}

/** The largest document, in characters of JSON, that the editors can handle. */
const editMax = 200_000;

export function DocumentPanel({
  collection,
  reference,
  collections,
  onClose,
}: DocumentPanelProps): ReactElement {
  const text = useBrowseWords();
  const { namespace } = collection;
  const client = clientOf(namespace);
  const queryKey = ['document', namespace, reference];
  const { data, error, isPending, refetch } = useQuery({
    queryKey,
    queryFn: async () => (await client.get(reference)) ?? null,
    // Do not replace the document while the user is editing it.
    refetchOnWindowFocus: false,
  });
  const [tab, setTab] = useState<'fields' | 'json'>('fields');
  const [conflict, setConflict] = useState<{ readonly mine: Content; readonly theirs: Entity }>();
  const [refused, setRefused] = useState<unknown>();
  /** Changing this key resets the editors to the saved document. */
  const [editorKey, setEditorKey] = useState(0);
  const panel = useRef<HTMLElement>(null);
  useKeys({
    Escape: onClose,
    e: () => panel.current?.querySelector<HTMLElement>('.sect input, .sect textarea')?.focus(),
  });

  const changed = async (): Promise<void> => {
    setEditorKey((before) => before + 1);
    await queryClient.invalidateQueries({ queryKey: ['documents', namespace] });
  };
  const save = async (content: Content, rev: string): Promise<void> => {
    setRefused(undefined);
    try {
      const written = await client.put(reference, content, { ifMatch: rev });
      queryClient.setQueryData(queryKey, { ...content, ...metaOf(written) });
      // Types, generated columns and triggers can have changed the values.
      await refetch();
      setConflict(undefined);
      showToast(text.saved);
      await changed();
    } catch (reason) {
      const theirs = hasCode(reason, 'PRECONDITION_FAILED')
        ? await client.get(reference)
        : undefined;
      if (theirs === undefined) setRefused(reason);
      else setConflict({ mine: content, theirs });
    }
  };
  const takeTheirs = async (theirs: Entity): Promise<void> => {
    queryClient.setQueryData(queryKey, theirs);
    setConflict(undefined);
    await changed();
  };
  const remove = async (document: Entity): Promise<void> => {
    const restore = async (): Promise<void> => {
      await client.put(reference, contentOf(document), { ifNoneMatch: '*' });
      await changed();
    };
    try {
      await client.delete(reference, { ifMatch: document._rev });
      onClose();
      showToast(text.deleted(document._key), { label: text.undo, run: () => void restore() });
      await Promise.all([changed(), collectionsChanged(namespace)]);
    } catch (reason) {
      setRefused(reason);
    }
  };

  return (
    <aside className="drawer" ref={panel} aria-label={data?._key ?? reference}>
      <div className="bar drawer-head">
        <h2 className="grow cut">
          <bdi>{titleOf(data) ?? reference}</bdi>
        </h2>
        {data && (
          <>
            <button
              className="btn quiet sm ic"
              aria-label={text.copyUrn}
              title={text.copyUrn}
              onClick={() => copy(data._urn)}
            >
              <Icon name="copy" isSmall />
            </button>
            <button
              className="btn quiet sm ic"
              aria-label={text.delete}
              title={text.delete}
              onClick={() => void remove(data)}
            >
              <Icon name="trash" isSmall />
            </button>
          </>
        )}
        <button
          className="btn quiet sm ic"
          aria-label={text.close}
          title={text.close}
          onClick={onClose}
        >
          <Icon name="close" isSmall />
        </button>
      </div>
      {error !== null && <Failure error={error} onRetry={refetch} />}
      {isPending && <Loading />}
      {data === null && <Empty title={text.gone} why={text.goneWhy} />}
      {data && (
        <>
          <Tabs tab={tab} onChange={setTab} />
          <div className="scroll" tabIndex={-1}>
            {refused !== undefined && <FailureBar error={refused} />}
            {conflict !== undefined && (
              <Conflict
                {...conflict}
                onKeep={() => void save(conflict.mine, conflict.theirs._rev)}
                onTake={() => void takeTheirs(conflict.theirs)}
              />
            )}
            <Editor
              key={editorKey}
              tab={tab}
              document={data}
              collections={collections}
              onSave={save}
            />
            <Place urn={data._urn} namespace={namespace} />
            {!isTable(collection) && <Names document={data} />}
          </div>
        </>
      )}
    </aside>
  );
}

interface EditorProps {
  readonly tab: 'fields' | 'json';
  readonly document: Entity;
  readonly collections: readonly CollectionBody[];
  readonly onSave: (content: Content, rev: string) => Promise<void>;
}

function Editor({ tab, document, collections, onSave }: EditorProps): ReactElement {
  const format = useFormat();
  const size = sizeOf(document);
  if (size > editMax) return <TooLarge document={document} size={format.bytes(size)} />;
  const save = (content: Content): Promise<void> => onSave(content, document._rev);
  return tab === 'fields' ? (
    <FieldsEditor document={document} collections={collections} onSave={save} />
  ) : (
    <JsonEditor content={contentOf(document)} onSave={save} />
  );
}

const sizes = new WeakMap<object, number>();
function sizeOf(document: Entity): number {
  let size = sizes.get(document);
  if (size === undefined) sizes.set(document, (size = stringifyJson(document).length));
  return size;
}

interface TabsProps {
  readonly tab: 'fields' | 'json';
  readonly onChange: (tab: 'fields' | 'json') => void;
}

function Tabs({ tab, onChange }: TabsProps): ReactElement {
  const text = useBrowseWords();
  return (
    <div className="tabs">
      {(['fields', 'json'] as const).map((name) => (
        <button
          key={name}
          aria-current={tab === name ? 'true' : undefined}
          onClick={() => onChange(name)}
        >
          {text[name]}
        </button>
      ))}
    </div>
  );
}

function metaOf({
  _key,
  _id,
  _rev,
  _urn,
}: Omit<Entity, string> & Pick<Entity, '_key' | '_id' | '_rev' | '_urn'>): object {
  return { _key, _id, _rev, _urn };
}

/** Returns a display title, if the document has a suitable attribute. */
function titleOf(document: Entity | null | undefined): string | undefined {
  if (!document) return undefined;
  const name = document['name'] ?? document['title'];
  return typeof name === 'string' && name !== '' ? name.slice(0, 100) : document._key;
}
