import { useId, type InputHTMLAttributes, type ReactElement, type ReactNode } from 'react';
import { Icon } from '../theme/icon.tsx';
import { useWords } from '../i18n/language.ts';

interface InputProps<T> {
  readonly label: string;
  readonly value: T;
  readonly onChange: (value: T) => void;
  /** Whether the label is visible only to screen readers, as in a row of inputs. */
  readonly isBare?: boolean;
}

type TextInputProps = InputProps<string> &
  Omit<InputHTMLAttributes<HTMLInputElement>, 'value' | 'onChange'> & {
    readonly suggestions?: readonly string[];
  };

export function TextInput({
  label,
  onChange,
  isBare = false,
  suggestions,
  ...rest
}: TextInputProps): ReactElement {
  const id = useId();
  return (
    <div className="input">
      <label className={isBare ? 'sr' : 'l'} htmlFor={id}>
        {label}
      </label>
      <input
        id={id}
        className="field"
        autoComplete="off"
        spellCheck={false}
        placeholder={isBare ? label : undefined}
        list={suggestions && `${id}-list`}
        onChange={(event) => onChange(event.target.value)}
        {...rest}
      />
      {suggestions !== undefined && (
        <datalist id={`${id}-list`}>
          {[...new Set(suggestions)].map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      )}
    </div>
  );
}

interface SelectProps<T extends string> extends InputProps<T> {
  readonly options: readonly T[];
  /** The display name of each option. Defaults to the option's value. */
  readonly names?: Readonly<Partial<Record<T, string>>>;
}

export function Select<T extends string>({
  label,
  value,
  onChange,
  isBare = false,
  options,
  names,
}: SelectProps<T>): ReactElement {
  const id = useId();
  return (
    <div className="input">
      <label className={isBare ? 'sr' : 'l'} htmlFor={id}>
        {label}
      </label>
      <select
        id={id}
        className="field"
        value={value}
        onChange={(event) => onChange(event.target.value as T)}
      >
        {(options.includes(value) ? options : [value, ...options]).map((option) => (
          <option key={option} value={option}>
            {names !== undefined && Object.hasOwn(names, option) ? names[option] : option}
          </option>
        ))}
      </select>
    </div>
  );
}

export function Checkbox({ label, value, onChange }: InputProps<boolean>): ReactElement {
  return (
    <label className="check">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.target.checked)} />
      {label}
    </label>
  );
}

interface InputRowsProps<Row> extends InputProps<readonly Row[]> {
  /** The text of the button that appends a new row, whose initial value is `blank`. */
  readonly add: string;
  readonly blank: Row;
  readonly children: (row: Row, change: (part: Partial<Row>) => void, at: number) => ReactNode;
}

/** An editable list of input rows, with buttons to add and remove rows. */
export function InputRows<Row>({
  label,
  value,
  onChange,
  add,
  blank,
  children,
}: InputRowsProps<Row>): ReactElement {
  const remove = useWords({ en: 'Remove', de: 'Entfernen' });
  return (
    <div className="input-rows" role="group" aria-label={label}>
      <span className="input-rows-title">{label}</span>
      <div className="input-rows-list">
        {value.map((row, at) => (
          <div key={at} className="input-row">
            {children(row, (part) => onChange(value.with(at, { ...row, ...part })), at)}
            <button
              type="button"
              className="btn quiet sm ic"
              aria-label={`${remove}: ${label} ${at + 1}`}
              onClick={() => onChange(value.toSpliced(at, 1))}
            >
              <Icon name="close" isSmall />
            </button>
          </div>
        ))}
        <button type="button" className="btn quiet sm" onClick={() => onChange([...value, blank])}>
          <Icon name="plus" isSmall />
          {add}
        </button>
      </div>
    </div>
  );
}

/** Splits comma-separated input, except inside parentheses. */
export function listOf(typed: string): string[] {
  const entries: string[] = [];
  let depth = 0;
  for (const part of typed.split(',')) {
    entries.push(depth > 0 ? `${entries.pop()!},${part}` : part);
    depth += part.split('(').length - part.split(')').length;
  }
  return entries.map((entry) => entry.trim()).filter(Boolean);
}

/** Returns the list with an entry added or removed. */
export function toggled<T>(list: readonly T[], entry: T, isOn: boolean): T[] {
  return isOn ? [...list, entry] : list.filter((other) => other !== entry);
}
