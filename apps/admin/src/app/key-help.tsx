import Dialog from '@mui/material/Dialog';
import type { ReactElement } from 'react';
import { Icon } from '../theme/icon.tsx';
import { pages } from '../pages/index.ts';
import { useStore } from '../lib/store.ts';
import { useLanguage, useWords } from '../i18n/language.ts';
import { keyLabel, openDialog } from '../shell/keys.ts';

const words = {
  en: {
    title: 'Keyboard shortcuts',
    close: 'Close',
    go: 'Go to',
    everywhere: 'Everywhere',
    list: [
      ['Ctrl K', 'search or run'],
      ['?', 'this list'],
      ['[', 'collapse the navigation'],
      ['Esc', 'close the current dialog or panel'],
    ],
    lists: 'Lists and forms',
    listKeys: [
      ['J K', 'next, previous row'],
      ['⏎', 'open'],
      ['E', 'edit'],
      ['Ctrl S', 'save'],
      ['Ctrl ⏎', 'run the query'],
      ['Ctrl Shift ⏎', 'explain it'],
      ['Ctrl M', 'let Tab leave the editor'],
    ],
  },
  de: {
    title: 'Tastenkürzel',
    close: 'Schließen',
    go: 'Gehen zu',
    everywhere: 'Überall',
    list: [
      ['Ctrl K', 'suchen oder ausführen'],
      ['?', 'diese Liste'],
      ['[', 'Navigation einklappen'],
      ['Esc', 'Dialog oder Bereich schließen'],
    ],
    lists: 'Listen und Formulare',
    listKeys: [
      ['J K', 'nächste, vorige Zeile'],
      ['⏎', 'öffnen'],
      ['E', 'bearbeiten'],
      ['Ctrl S', 'speichern'],
      ['Ctrl ⏎', 'Abfrage ausführen'],
      ['Ctrl Shift ⏎', 'Abfrage erklären'],
      ['Ctrl M', 'Tab verlässt den Editor'],
    ],
  },
};

export function KeyHelp(): ReactElement {
  const text = useWords(words);
  const language = useLanguage();
  const close = (): void => openDialog.set(undefined);
  const goTo = pages
    .filter(({ key }) => key !== undefined)
    .map(({ key, name }) => [`G ${key!.toUpperCase()}`, name[language]]);
  return (
    <Dialog open={useStore(openDialog) === 'keys'} onClose={close} aria-labelledby="keys-title">
      <div className="ph dialog-head">
        <h2 id="keys-title">{text.title}</h2>
        <button className="btn quiet ic end" aria-label={text.close} onClick={close}>
          <Icon name="close" />
        </button>
      </div>
      <div className="key-lists">
        <KeyList title={text.everywhere} keys={text.list} />
        <KeyList title={text.lists} keys={text.listKeys} />
        <KeyList title={text.go} keys={goTo} />
      </div>
    </Dialog>
  );
}

function KeyList({
  title,
  keys,
}: {
  readonly title: string;
  readonly keys: readonly (readonly string[])[];
}): ReactElement {
  return (
    <section>
      <h3>{title}</h3>
      <dl className="kv">
        {keys.map(([key, does]) => (
          <div key={key}>
            <dt>
              <kbd>{keyLabel(key!)}</kbd>
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
