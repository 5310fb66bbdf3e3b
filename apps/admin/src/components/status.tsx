import type { ReactElement, ReactNode } from 'react';
import { Icon } from '../theme/icon.tsx';
import type { IconName } from '../theme/icons.ts';

export type State = 'fine' | 'working' | 'attention' | 'broken' | 'off';

const looks: Readonly<Record<State, readonly [IconName, string]>> = {
  fine: ['fine', 'ok'],
  working: ['busy', 'acc spin'],
  attention: ['warning', 'warn'],
  broken: ['broken', 'bad'],
  off: ['off', 'dim'],
};

interface StatusProps {
  readonly state: State;
  readonly children: ReactNode;
}

/** Shows a state with an icon and a word, so that it does not depend on colour alone. */
export function Status({ state, children }: StatusProps): ReactElement {
  const [icon, className] = looks[state];
  return (
    <span className="st">
      <Icon name={icon} isSmall className={className} />
      <span className="cut">{children}</span>
    </span>
  );
}
