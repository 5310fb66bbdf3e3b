import type { CollectionBody, ColumnBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { stringifyJson } from '@themisdb/client';
import { Icon } from '../../theme/icon.tsx';
import { preview } from '../../lib/preview.ts';
import { typeOf } from '../../lib/value-type.ts';
import { pathTo } from '../../routing/address.ts';
import { useKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { contentOf, parsedAs, parsedFor, textOf } from './edit.ts';
import { SaveBar } from './save-bar.tsx';
import { useBrowseWords } from './texts.ts';
import { shownType, sqlColumnName } from '../../lib/tables.ts';
import { referencePath } from './references.ts';

type Content = Readonly<Record<string, unknown>>;

interface FieldsEditorProps {
  readonly document: Content;
  readonly collections: readonly CollectionBody[];
  readonly onSave: (content: Content) => Promise<void>;
}

/** Shows one input per attribute. Only edited attributes are changed on save. */
export function FieldsEditor({ document, collections, onSave }: FieldsEditorProps): ReactElement {
  const text = useBrowseWords();
  const collection = collections.find(({ name }) => String(document['_id']).startsWith(`${name}/`));
  const columns = collection?.columns ?? [];
  const declared = new Map(columns.map((column) => [column.name, column]));
  const content: Content = {
    ...Object.fromEntries(columns.map(({ name }) => [name, null])),
    ...contentOf(document),
  };
  const shown = (name: string): string => {
    const column = declared.get(name);
    if (column !== undefined && content[name] === null) return '';
    return (column?.type === 'json' || column?.sql?.type === 'json' ? stringifyJson : textOf)(
      content[name],
    );
  };
  const [typed, setTyped] = useState<ReadonlyMap<string, string>>(new Map());
  const changes = [...typed].filter(([name, value]) => value !== shown(name));
  const parsed = new Map(
    changes.map(([name, value]) => [
      name,
      declared.has(name) ? parsedFor(value, declared.get(name)!) : parsedAs(value, content[name]),
    ]),
  );
  const isFaulty = [...parsed.values()].some((result) => 'fault' in result);
  const save = (): void => {
    if (changes.length === 0 || isFaulty) return;
    const values = [...parsed].map(([name, result]) => [
      name,
      'value' in result ? result.value : null,
    ]);
    void onSave({ ...content, ...Object.fromEntries(values) });
  };
  useKeys({ 'Ctrl+s': save });
  return (
    <section className="sect" aria-label={text.fields}>
      <div className="rec">
        {Object.entries(content).map(([name, value]) => (
          <FieldRow
            key={name}
            name={collection === undefined ? name : sqlColumnName(collection, name)}
            value={value}
            column={declared.get(name)}
            typed={typed.get(name) ?? shown(name)}
            fault={faultOf(parsed.get(name))}
            link={
              (collection && referencePath(collection, name, (column) => content[column])) ??
              linkOf(value, collections)
            }
            onChange={(next) => setTyped(new Map(typed).set(name, next))}
          />
        ))}
      </div>
      {changes.length > 0 && (
        <SaveBar isFaulty={isFaulty} onSave={save} onDiscard={() => setTyped(new Map())}>
          {text.changed(changes.length)}:{' '}
          {changes.map(([name]) => (
            <del key={name}>{preview(content[name], 30)}</del>
          ))}
        </SaveBar>
      )}
    </section>
  );
}

function faultOf(parsed: ReturnType<typeof parsedAs> | undefined): string | undefined {
  return parsed !== undefined && 'fault' in parsed ? parsed.fault : undefined;
}

/** Returns a link for a value such as `airports/ATL`, if that collection exists. */
function linkOf(value: unknown, collections: readonly CollectionBody[]): string | undefined {
  if (typeof value !== 'string' || value.length > 400) return undefined;
  const slash = value.indexOf('/');
  const target = collections.find(({ name }) => name === value.slice(0, slash));
  if (target === undefined) return undefined;
  return pathTo(['browse', target.namespace, target.name], { key: value.slice(slash + 1) });
}

interface FieldRowProps {
  readonly name: string;
  readonly value: unknown;
  readonly column: ColumnBody | undefined;
  readonly typed: string;
  readonly fault: string | undefined;
  readonly link: string | undefined;
  readonly onChange: (typed: string) => void;
}

const oneLineMax = 22;

function FieldRow({
  name,
  value,
  column,
  typed,
  fault,
  link,
  onChange,
}: FieldRowProps): ReactElement {
  const text = useBrowseWords();
  const common = {
    'aria-label': name,
    'aria-invalid': fault !== undefined,
    title: fault,
    placeholder: value === null ? 'null' : undefined,
    value: typed,
    dir: 'auto' as const,
    spellCheck: false,
    className: typeof value === 'string' ? '' : 'mono',
    onChange: (event: { readonly target: { readonly value: string } }) =>
      onChange(event.target.value),
  };
  const labels = column?.type === 'string' ? column.sql?.enum?.labels : undefined;
  const type = column === undefined ? typeOf(value) : shownType(column);
  const isLong = typed.length > oneLineMax || typed.includes('\n');
  return (
    <div className="rec-row">
      <bdi className="dim cut" title={name}>
        {name}
      </bdi>
      {labels !== undefined ? (
        <select aria-label={name} value={typed} onChange={common.onChange}>
          {column!.notNull !== true && <option value="">null</option>}
          {labels.map((label) => (
            <option key={label} value={label}>
              {label}
            </option>
          ))}
        </select>
      ) : isLong ? (
        <textarea {...common} rows={Math.min(8, Math.ceil(typed.length / 24))} />
      ) : (
        <input {...common} />
      )}
      <span className="cap cut" title={column?.sql?.declaredType}>
        {link === undefined ? (
          type
        ) : (
          <Link href={link} aria-label={text.follow(typed)} title={text.follow(typed)}>
            <Icon name="edge" isSmall />
          </Link>
        )}
      </span>
    </div>
  );
}
