import { Fragment, type ReactElement, type ReactNode } from 'react';

interface FactsProps {
  /** Facts without a value are left out. */
  readonly facts: readonly (readonly [name: string, value: ReactNode])[];
}

export function Facts({ facts }: FactsProps): ReactElement {
  return (
    <dl className="kv">
      {facts
        .filter(([, value]) => value !== undefined && value !== '')
        .map(([name, value]) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd className="wrapped">{value}</dd>
          </Fragment>
        ))}
    </dl>
  );
}
