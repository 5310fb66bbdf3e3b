import { useQuery } from '@tanstack/react-query';
import { hasCode, stringifyJson, type Entity } from '@themisdb/client';
import { themisError, type CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement, type ReactNode } from 'react';
import { copy } from '../../components/copy.ts';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { clientOf } from '../../server/client.ts';
import { useFormat } from '../../i18n/format.ts';
import { EditNotices } from './edit-notices.tsx';
import { DeleteButton } from './delete-button.tsx';
import { Drawer, DrawerButton } from './drawer.tsx';
import { contentOf, editMax, parseDocument, titleOf } from './edit.ts';
import { FieldsEditor } from './fields-editor.tsx';
import { JsonField } from './json-field.tsx';
import { Names, Place } from './place.tsx';
import { TooLarge } from './too-large.tsx';
import { useBrowseWords } from './texts.ts';
import { contentOfDraft, type DocumentDraft } from './document-draft.ts';
import { isSame, type Content } from './merge.ts';
import { Changes, SaveBar } from './save-bar.tsx';
import { useEdit, type Edit, type Rebase } from './use-edit.ts';

interface DocumentPanelProps {
  readonly collection: CollectionBody;
  /** `collection/key`, or a URN. */
  readonly reference: string;
  readonly collections: readonly CollectionBody[];
  readonly onClose: () => void;
  readonly onDeleted: () => void;
}

/** A draft is a whole document, so it must not hide what someone else has stored. */
const rebase: Rebase<Entity, DocumentDraft> = ({ base, draft: saved }, typed, stored) => ({
  base: isSame(contentOf(stored), contentOfDraft(saved)) ? stored : base,
  draft:
    typed ??
    ('json' in saved
      ? { json: stringifyJson(contentOf(base), '  ') }
      : { content: contentOf(base), typed: new Map() }),
});

export function DocumentPanel({
  collection,
  reference,
  collections,
  onClose,
  onDeleted,
}: DocumentPanelProps): ReactElement {
  const text = useBrowseWords();
  const { namespace } = collection;
  const client = clientOf(namespace);
  const query = useQuery({
    queryKey: ['document', namespace, reference],
    queryFn: async () => (await client.get(reference)) ?? null,
    gcTime: 0,
  });
  const { error, isPending, refetch } = query;
  const edit = useEdit(namespace, query, rebase);
  const { base: data } = edit;
  const save = (content: Content, { _rev }: Entity): Promise<void> =>
    edit.save(async () => {
      try {
        await client.put(reference, content, { ifMatch: _rev });
        return undefined;
      } catch (reason) {
        if (!hasCode(reason, 'PRECONDITION_FAILED')) throw reason;
        const theirs = await client.get(reference);
        if (!theirs) throw themisError('BAD_REQUEST', { message: `${text.gone}. ${text.goneWhy}` });
        return theirs;
      }
    });
  const remove = async ({ _rev }: Entity): Promise<void> => {
    await client.delete(reference, { ifMatch: _rev });
    onDeleted();
  };

  const title = data ? titleOf(data._key, (name) => data[name]) : reference;
  const actions = data && (
    <>
      <DrawerButton icon="copy" label={text.copyUrn} onClick={() => copy(data._urn)} />
      <DeleteButton
        collection={collection}
        collections={collections}
        title={data._key}
        remove={() => remove(data)}
        restore={() => client.put(data._id, contentOf(data), { ifNoneMatch: '*' })}
        onError={edit.setRefused}
      />
    </>
  );
  return (
    <Drawer title={title} actions={actions} onClose={onClose}>
      {error !== null && <Failure error={error} onRetry={refetch} />}
      {isPending && <Loading />}
      {data === null && <Empty title={text.gone} why={text.goneWhy} />}
      {data && (
        <Editor edit={edit} document={data} collections={collections} onSave={save}>
          <Place urn={data._urn} namespace={namespace} />
          <Names document={data} />
        </Editor>
      )}
    </Drawer>
  );
}

interface EditorProps {
  readonly edit: Edit<Entity, DocumentDraft>;
  readonly document: Entity;
  readonly collections: readonly CollectionBody[];
  readonly onSave: (content: Content, replaced: Entity) => Promise<void>;
  readonly children: ReactNode;
}

/** Edits a document by its fields or as JSON. Both tabs show the same draft. */
function Editor({ edit, document, collections, onSave, children }: EditorProps): ReactElement {
  const text = useBrowseWords();
  const format = useFormat();
  const [tab, setTab] = useState<Tab>('fields');
  const size = sizeOf(document);
  const base = contentOf(document);
  const draftOf = (content: Content, of: Tab): DocumentDraft =>
    of === 'json' ? { json: stringifyJson(content, '  ') } : { content, typed: new Map() };
  const draft = edit.draft ?? draftOf(size > editMax ? {} : base, tab);
  const mine = contentOfDraft(draft);
  const change = (next: DocumentDraft): void => {
    const isUnchanged =
      'json' in next
        ? next.json === stringifyJson(base, '  ')
        : next.typed.size === 0 && isSame(next.content, base);
    edit.change(isUnchanged ? undefined : next);
  };
  const changeTab = (next: Tab): void => {
    if (edit.draft !== undefined && next !== tab) change(draftOf(mine!, next));
    setTab(next);
  };
  const parsed = 'json' in draft ? parseDocument(draft.json) : undefined;
  return (
    <>
      <Tabs tab={tab} isFixed={mine === undefined} onChange={changeTab} />
      <div className="scroll" tabIndex={-1}>
        <EditNotices
          edit={edit}
          base={base}
          mine={mine}
          versionOf={(stored) => ({ theirs: contentOf(stored), rev: stored._rev })}
          onSave={onSave}
        />
        {size > editMax ? (
          <TooLarge document={document} size={format.bytes(size)} />
        ) : (
          <section className="sect" aria-label={text[tab]}>
            {'json' in draft ? (
              <JsonField typed={draft.json} onChange={(json) => change({ json })} />
            ) : (
              <FieldsEditor draft={draft} collections={collections} onChange={change} />
            )}
            {edit.draft !== undefined && (
              <SaveBar
                needs="entity:write"
                isFaulty={mine === undefined}
                onSave={() => onSave(mine!, document)}
                onDiscard={edit.discard}
              >
                {parsed !== undefined && 'fault' in parsed && (
                  <span className="bad">{parsed.fault}</span>
                )}
                {mine !== undefined && <Changes base={base} mine={mine} />}
              </SaveBar>
            )}
          </section>
        )}
        {children}
      </div>
    </>
  );
}

const sizes = new WeakMap<object, number>();
function sizeOf(document: Entity): number {
  let size = sizes.get(document);
  if (size === undefined) sizes.set(document, (size = stringifyJson(document).length));
  return size;
}

type Tab = 'fields' | 'json';

interface TabsProps {
  readonly tab: Tab;
  /** Whether the input is invalid, so that the other tab cannot show it. */
  readonly isFixed: boolean;
  readonly onChange: (tab: Tab) => void;
}

function Tabs({ tab, isFixed, onChange }: TabsProps): ReactElement {
  const text = useBrowseWords();
  return (
    <div className="tabs">
      {(['fields', 'json'] as const).map((name) => (
        <button
          key={name}
          aria-current={tab === name ? 'true' : undefined}
          disabled={isFixed && tab !== name}
          onClick={() => onChange(name)}
        >
          {text[name]}
        </button>
      ))}
    </div>
  );
}
