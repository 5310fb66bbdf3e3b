import { useRef, type ReactElement, type ReactNode } from 'react';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { keyLabel, useKeys } from '../../shell/keys.ts';
import { useWords } from '../../i18n/language.ts';
import { useBrowseWords, words } from './texts.ts';
import { preview } from '../../lib/preview.ts';
import { isSame, type Versions } from './merge.ts';

interface SaveBarProps {
  /** The text of the button. Default: Save. */
  readonly action?: string;
  /** The permission for writing. A table has none, because privileges on it or on its columns can suffice. */
  readonly needs?: string;
  readonly isFaulty?: boolean;
  /** Shows its own errors. */
  readonly onSave: () => Promise<void>;
  readonly onDiscard?: () => void;
  readonly children?: ReactNode;
}

/** Saves by button or by Ctrl S. A second click during the request is ignored, because it could insert a second row. */
export function SaveBar(props: SaveBarProps): ReactElement {
  const { action, needs, isFaulty = false, onSave, onDiscard, children } = props;
  const text = useWords(words);
  const isSaving = useRef(false);
  const save = (): void => {
    if (isFaulty || isSaving.current) return;
    isSaving.current = true;
    void onSave().finally(() => (isSaving.current = false));
  };
  useKeys({ 'Ctrl+s': save });
  const button = {
    className: 'btn sm main-act',
    disabled: isFaulty,
    onClick: save,
    children: (
      <>
        {action ?? text.save}
        <kbd>{keyLabel('Ctrl S')}</kbd>
      </>
    ),
  };
  return (
    <div className="row save-bar">
      <span className="cap grow cut">{children}</span>
      {onDiscard !== undefined && (
        <button className="btn quiet sm" onClick={onDiscard}>
          {text.discard}
        </button>
      )}
      {needs === undefined ? <button {...button} /> : <GuardedButton needs={needs} {...button} />}
    </div>
  );
}

/** Counts the attributes that an edit has changed, and shows their old values. */
export function Changes({ base, mine }: Omit<Versions, 'theirs'>): ReactElement {
  const { changed } = useBrowseWords();
  const names = Object.keys({ ...base, ...mine }).filter((name) => !isSame(base[name], mine[name]));
  return (
    <>
      {changed(names.length)}:{' '}
      {names.map((name) => (
        <del key={name}>{base[name] === undefined ? '–' : preview(base[name], 30)}</del>
      ))}
    </>
  );
}
