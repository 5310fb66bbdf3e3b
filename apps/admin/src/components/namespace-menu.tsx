import { useState, type ReactElement } from 'react';
import { isName } from '@themisdb/protocol';
import { useNamespaces } from '../server/namespaces.ts';
import { useWords } from '../i18n/language.ts';
import { AskDialog } from './ask-dialog.tsx';
import { MenuButton } from './menu-button.tsx';

const words = {
  en: {
    namespace: 'Namespace',
    other: 'Another …',
    title: 'Open a namespace',
    name: 'Name',
    open: 'Open',
    wrong: 'A name starts with a letter and contains only letters, digits, _ and -.',
  },
  de: {
    namespace: 'Namespace',
    other: 'Ein anderer …',
    title: 'Namespace öffnen',
    name: 'Name',
    open: 'Öffnen',
    wrong: 'Ein Name besteht aus Buchstaben, Ziffern, _ und - und beginnt mit einem Buchstaben.',
  },
};

interface NamespaceMenuProps {
  readonly namespace: string;
  readonly onChange: (name: string) => void;
}

export function NamespaceMenu({ namespace, onChange }: NamespaceMenuProps): ReactElement {
  const text = useWords(words);
  const [isAsking, setAsking] = useState(false);
  const names = [...new Set([...(useNamespaces() ?? []), namespace])];
  return (
    <>
      <MenuButton
        label={`${text.namespace}: ${namespace}`}
        items={[
          ...names.map((name) => ({
            label: name,
            isChosen: name === namespace,
            run: () => onChange(name),
          })),
          { label: text.other, run: () => setAsking(true) },
        ]}
      >
        <bdi>{namespace}</bdi>
      </MenuButton>
      <AskDialog
        isOpen={isAsking}
        title={text.title}
        label={text.name}
        action={text.open}
        check={(name) => (isName(name) ? undefined : text.wrong)}
        onClose={() => setAsking(false)}
        onResponse={onChange}
      />
    </>
  );
}
