import type { ReactElement, ReactNode } from 'react';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { keyLabel } from '../../shell/keys.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

interface SaveBarProps {
  readonly isFaulty: boolean;
  readonly onSave: () => void;
  readonly onDiscard: () => void;
  readonly children: ReactNode;
}

export function SaveBar({ isFaulty, onSave, onDiscard, children }: SaveBarProps): ReactElement {
  const text = useWords(words);
  return (
    <div className="row save-bar">
      <span className="cap grow cut">{children}</span>
      <button className="btn quiet sm" onClick={onDiscard}>
        {text.discard}
      </button>
      <GuardedButton
        needs="entity:write"
        className="btn sm main-act"
        disabled={isFaulty}
        onClick={onSave}
      >
        {text.save}
        <kbd>{keyLabel('Ctrl S')}</kbd>
      </GuardedButton>
    </div>
  );
}
