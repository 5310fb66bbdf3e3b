import type { ReactElement } from 'react';
import { icons, type IconName } from './icons.ts';

interface IconProps {
  readonly name: IconName;
  /** 14 px, for use next to text. */
  readonly isSmall?: boolean;
  readonly className?: string;
  /** The accessible name. Without one, the icon is decorative. */
  readonly label?: string;
}

export function Icon({ name, isSmall = false, className = '', label }: IconProps): ReactElement {
  return (
    <svg
      className={`i ${isSmall ? 's' : ''} ${className}`}
      viewBox="0 0 16 16"
      {...(label === undefined ? { 'aria-hidden': true } : { role: 'img', 'aria-label': label })}
    >
      <path d={icons[name]} />
    </svg>
  );
}

export function Logo(): ReactElement {
  return (
    <svg viewBox="0 0 20 20" fill="none" strokeWidth="3.2" aria-hidden="true">
      <path
        d="M11.89 2.64A7.6 7.6 0 0 1 17.36 11.89"
        style={{ stroke: 'var(--t-palette-primary-main)' }}
      />
      <path
        d="M15.37 15.37A7.6 7.6 0 0 1 4.63 15.37M2.64 11.89A7.6 7.6 0 0 1 8.11 2.64"
        stroke="currentColor"
      />
      <circle cx="10" cy="10" r="2.1" fill="currentColor" stroke="none" />
    </svg>
  );
}
