import type { CollectionBody } from '@themisdb/protocol';
import { type ReactElement } from 'react';
import { typeOf } from '../../lib/value-type.ts';
import { pathTo } from '../../routing/address.ts';
import { parsedAs, textOf } from './edit.ts';
import { FieldRow } from './field-row.tsx';
import type { FieldsDraft } from './document-draft.ts';

interface FieldsEditorProps {
  readonly draft: FieldsDraft;
  readonly collections: readonly CollectionBody[];
  readonly onChange: (draft: FieldsDraft) => void;
}

/** Shows one input per attribute. Only edited attributes are changed on save. */
export function FieldsEditor({
  draft: { content, typed },
  collections,
  onChange,
}: FieldsEditorProps): ReactElement {
  const set = (name: string, text: string): void => {
    const next = new Map(typed).set(name, text);
    if (text === textOf(content[name])) next.delete(name);
    onChange({ content, typed: next });
  };
  return (
    <div className="rec">
      {Object.entries(content).map(([name, value]) => (
        <FieldRow
          key={name}
          name={name}
          type={typeOf(value)}
          typed={typed.get(name) ?? textOf(value)}
          isText={typeof value === 'string'}
          fault={faultOf(typed.has(name) ? parsedAs(typed.get(name)!, value) : undefined)}
          link={linkOf(value, collections)}
          onChange={(text) => set(name, text)}
        />
      ))}
    </div>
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
