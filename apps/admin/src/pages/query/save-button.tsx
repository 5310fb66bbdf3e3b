import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { AskDialog } from '../../components/ask-dialog.tsx';
import { useWords } from '../../i18n/language.ts';
import { keep, saved } from './stored-queries.ts';
import { newId, tabs, titleOf, withChange, type QueryTab } from './tabs.ts';
import { words } from './texts.ts';

export function SaveButton({ tab }: { readonly tab: QueryTab }): ReactElement {
  const text = useWords(words);
  const [isOpen, setOpen] = useState(false);
  const save = (name: string): void => {
    saved.set((before) => keep(before, { id: newId(), name, text: tab.text, typed: tab.typed }));
    tabs.set((before) => withChange(before, tab.id, { name }));
  };
  return (
    <>
      <button
        className="btn quiet ic hide-s"
        aria-label={text.saveTitle}
        title={text.saveTitle}
        disabled={tab.text.trim() === ''}
        onClick={() => setOpen(true)}
      >
        <Icon name="save" />
      </button>
      <AskDialog
        isOpen={isOpen}
        title={text.saveTitle}
        label={text.name}
        action={text.save}
        first={titleOf(tab)}
        check={(name) =>
          name !== tab.name &&
          saved.get().some((other) => other.name === name && other.text !== tab.text)
            ? text.nameTaken
            : undefined
        }
        onClose={() => setOpen(false)}
        onResponse={save}
      />
    </>
  );
}
