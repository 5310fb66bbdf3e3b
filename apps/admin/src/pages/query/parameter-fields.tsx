import type { ReactElement } from 'react';
import { valueOf } from '../../lib/typed-value.ts';
import { useWords } from '../../i18n/language.ts';
import type { Parameter } from './parameters.ts';
import { words } from './texts.ts';

interface ParameterFieldsProps {
  readonly parameters: readonly Parameter[];
  readonly typed: Readonly<Record<string, string>>;
  readonly onChange: (typed: Readonly<Record<string, string>>) => void;
}

export function ParameterFields({
  parameters,
  typed,
  onChange,
}: ParameterFieldsProps): ReactElement | null {
  const text = useWords(words);
  if (parameters.length === 0) return null;
  return (
    <section className="par" aria-label={text.parameters}>
      <div className="ph">
        <h2>{text.parameters}</h2>
        <span className="end cap">{text.found}</span>
      </div>
      {parameters.map(({ name, isCollection }) => {
        const given = typed[name] ?? '';
        const type = isCollection ? text.collectionName : (valueOf(given)?.type ?? text.missing);
        return (
          <div key={name} className="f">
            <label className="l" htmlFor={`parameter-${name}`}>
              <span className="mono">{name.startsWith('$') ? name : `@${name}`}</span>{' '}
              <span className="dim">{type}</span>
            </label>
            <input
              className="field mono"
              id={`parameter-${name}`}
              value={given}
              title={text.parameterHint}
              autoComplete="off"
              spellCheck={false}
              onChange={(event) => onChange({ ...typed, [name]: event.target.value })}
            />
          </div>
        );
      })}
    </section>
  );
}
