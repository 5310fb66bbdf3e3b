import type { ReactElement } from 'react';
import { Icon } from '../theme/icon.tsx';
import type { IconName } from '../theme/icons.ts';

interface SegmentsProps<T extends string> {
  readonly label: string;
  readonly value: T;
  readonly onChange: (value: T) => void;
  readonly options: readonly (readonly [value: T, label: string, icon?: IconName])[];
}

/** A segmented control for choosing one of a few options. */
export function Segments<T extends string>({
  label,
  value,
  onChange,
  options,
}: SegmentsProps<T>): ReactElement {
  return (
    <div className="seg" role="group" aria-label={label}>
      {options.map(([option, name, icon]) => (
        <button
          key={option}
          type="button"
          aria-pressed={option === value}
          onClick={() => onChange(option)}
        >
          {icon !== undefined && <Icon name={icon} isSmall />}
          {name}
        </button>
      ))}
    </div>
  );
}
