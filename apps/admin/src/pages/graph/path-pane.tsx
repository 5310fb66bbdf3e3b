import type { CollectionBody } from '@themisdb/protocol';
import { useState, type FormEvent, type ReactElement, type RefObject } from 'react';
import { EquivalentRequest } from '../../components/equivalent-request.tsx';
import { FailureBar } from '../../components/states.tsx';
import { useWords } from '../../i18n/language.ts';
import { isTable } from '../../lib/tables.ts';
import { pathText, type PathStep } from './queries.ts';
import { words } from './texts.ts';

export interface PathEnds {
  readonly from: string;
  readonly to: string;
}

interface PathPaneProps {
  readonly edges: CollectionBody;
  readonly ends: PathEnds;
  /** The vertices that `ends` names. */
  readonly ids: PathEnds;
  readonly onEnds: (ends: PathEnds) => void;
  readonly path: readonly PathStep[] | undefined;
  readonly error: unknown;
  /** A document id to show as a placeholder. */
  readonly example: string;
  readonly labelOf: (id: string) => string;
  readonly fromField: RefObject<HTMLInputElement>;
}

export function PathPane(props: PathPaneProps): ReactElement {
  const text = useWords(words);
  const { edges, ends, ids, onEnds, path, error, example, labelOf, fromField } = props;
  const [typed, setTyped] = useState(ends);
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    onEnds({ from: typed.from.trim(), to: typed.to.trim() });
  };
  return (
    <>
      <form className="sect side-form" onSubmit={submit}>
        <h2>{text.path}</h2>
        {(['from', 'to'] as const).map((end) => (
          <label key={end} className="l">
            {text[end]}
            <input
              ref={end === 'from' ? fromField : null}
              className="field mono"
              placeholder={labelOf(example)}
              autoComplete="off"
              spellCheck={false}
              value={typed[end]}
              onChange={(event) => setTyped({ ...typed, [end]: event.target.value })}
            />
          </label>
        ))}
        <div className="row">
          <button className="btn" disabled={typed.from.trim() === '' || typed.to.trim() === ''}>
            {text.find}
          </button>
          {ends.from !== '' && (
            <button
              type="button"
              className="btn quiet"
              onClick={() => onEnds({ from: '', to: '' })}
            >
              {text.clear}
            </button>
          )}
        </div>
      </form>
      {error !== null && <FailureBar error={error} />}
      {path !== undefined && (
        <section className="sect" aria-live="polite">
          <h2>{path.length === 0 ? text.noPath : text.steps(path.length - 1)}</h2>
          <Steps path={path} labelOf={labelOf} />
          <EquivalentRequest
            text={pathText(edges)}
            namespace={edges.namespace}
            typed={isTable(edges) ? { $1: ids.from, $2: ids.to } : ids}
          />
        </section>
      )}
    </>
  );
}

function Steps({
  path,
  labelOf,
}: Pick<PathPaneProps, 'labelOf'> & { readonly path: readonly PathStep[] }): ReactElement {
  return (
    <ol className="path-steps">
      {path.map(({ v, e }, i) => {
        const id = String(v?.['_id'] ?? (e?.['_to'] || ''));
        const facts = Object.entries(e ?? {}).filter(([name]) => !name.startsWith('_'));
        return (
          <li key={i}>
            <b className="m">
              <bdi>{labelOf(id)}</bdi>
            </b>
            <span className="cap cut">
              <bdi>
                {facts
                  .slice(0, 2)
                  .map(([name, value]) => `${name} ${String(value)}`)
                  .join(', ') || id}
              </bdi>
            </span>
          </li>
        );
      })}
    </ol>
  );
}
