import type { CollectionBody, SchemaBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { parseJson, stringifyJson } from '@themisdb/client';
import { FailureBar } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { useKeys } from '../../shell/keys.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';
import { useUnsaved } from '../../routing/unsaved.ts';

interface ValidationProps {
  readonly collection: CollectionBody;
  /** A proposed rule, shown instead of the current one until it is saved. */
  readonly proposal: object | undefined;
}

type Level = NonNullable<SchemaBody['level']>;

export function Validation({ collection, proposal }: ValidationProps): ReactElement {
  const text = useWords(words);
  const { schema, namespace, name } = collection;
  const [rule, setRule] = useState(() => stringifyJson(proposal ?? schema?.rule ?? {}, '  '));
  const [level, setLevel] = useState<Level>(schema?.level ?? 'strict');
  const [message, setMessage] = useState(schema?.message ?? '');
  const [error, setError] = useState<unknown>();
  const [isTyped, setTyped] = useState(false);
  useUnsaved(isTyped);
  const change = async (next: SchemaBody | null, done: string): Promise<void> => {
    setError(undefined);
    try {
      const path = `/collections/${encodeURIComponent(name)}`;
      await clientOf(namespace).request('PATCH', path, { json: { schema: next } });
      setTyped(false);
      await collectionsChanged(namespace);
      showToast(done);
    } catch (reason) {
      setError(reason);
    }
  };
  const save = (): void => {
    let parsed: unknown;
    try {
      parsed = parseJson(rule);
    } catch (reason) {
      return setError(reason);
    }
    const next = { rule: parsed as SchemaBody['rule'], level, ...(message !== '' && { message }) };
    void change(next, text.saved);
  };
  useKeys({ 'Ctrl+s': save });
  return (
    <section className="pane rule-form" aria-label={text.validation} onInput={() => setTyped(true)}>
      <p className="dim">{text.ruleWhy}</p>
      {error !== undefined && <FailureBar error={error} />}
      <label className="l">
        {text.rule}
        <textarea
          className="field code"
          rows={Math.min(26, Math.max(8, rule.split('\n').length + 1))}
          spellCheck={false}
          value={rule}
          onChange={(event) => setRule(event.target.value)}
        />
      </label>
      <label className="l">
        {text.level}
        <select
          className="field"
          value={level}
          onChange={(event) => setLevel(event.target.value as Level)}
        >
          {(['new', 'moderate', 'strict', 'none'] as const).map((option) => (
            <option key={option} value={option}>
              {option}: {text.levels[option]}
            </option>
          ))}
        </select>
      </label>
      <label className="l">
        {text.message}
        <input
          className="field"
          value={message}
          onChange={(event) => setMessage(event.target.value)}
        />
      </label>
      <div className="row">
        <GuardedButton needs="collection:manage" className="btn main-act" onClick={save}>
          {text.save}
        </GuardedButton>
        {schema !== undefined && (
          <button className="btn quiet" onClick={() => void change(null, text.removed)}>
            {text.removeRule}
          </button>
        )}
      </div>
    </section>
  );
}
