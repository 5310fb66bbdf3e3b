import { useColorScheme } from '@mui/material/styles';
import type { ReactElement } from 'react';
import { Segments } from '../../components/segments.tsx';
import { useStore } from '../../lib/store.ts';
import { Page } from '../../shell/page.tsx';
import { hasLetterKeys } from '../../shell/preferences.ts';
import { chosenLanguage, setLanguage, useLanguage, useWords } from '../../i18n/language.ts';

const words = {
  en: {
    title: 'Settings',
    lead: 'These settings are stored in this browser.',
    why: 'Server settings are configured at startup; see themisdb start --help.',
    theme: 'Theme',
    system: 'system default',
    light: 'light',
    dark: 'dark',
    language: 'Language',
    browser: 'browser default',
    keys: 'Single-key shortcuts',
    keysWhy:
      'G followed by a letter, J, K, E and ?. Turn them off if you trigger them by accident.',
    on: 'on',
    off: 'off',
  },
  de: {
    title: 'Einstellungen',
    lead: 'Sie bleiben in diesem Browser.',
    why: 'Was der Server tut, wird bei seinem Start festgelegt: themisdb start --help zeigt alles.',
    theme: 'Farben',
    system: 'wie das System',
    light: 'hell',
    dark: 'dunkel',
    language: 'Sprache',
    browser: 'wie der Browser',
    keys: 'Tastenkürzel aus einzelnen Buchstaben',
    keysWhy:
      'G und ein Buchstabe, J, K, E, ?. Abschalten, wenn sie versehentlich ausgelöst werden.',
    on: 'an',
    off: 'aus',
  },
};

export function Settings(): ReactElement {
  const text = useWords(words);
  const { mode = 'system', setMode } = useColorScheme();
  const hasLetters = useStore(hasLetterKeys);
  useLanguage();
  return (
    <Page title={text.title}>
      <section className="pane head">
        <h2 className="lead">{text.lead}</h2>
        <p className="dim">{text.why}</p>
      </section>
      <section className="pane settings">
        <h3>{text.theme}</h3>
        <Segments
          label={text.theme}
          value={mode}
          onChange={setMode}
          options={[
            ['system', text.system],
            ['light', text.light],
            ['dark', text.dark],
          ]}
        />
        <h3>{text.language}</h3>
        <Segments
          label={text.language}
          value={chosenLanguage() ?? 'browser'}
          onChange={(value) => setLanguage(value === 'browser' ? undefined : value)}
          options={[
            ['browser', text.browser],
            ['en', 'English'],
            ['de', 'Deutsch'],
          ]}
        />
        <h3>{text.keys}</h3>
        <Segments
          label={text.keys}
          value={hasLetters ? 'on' : 'off'}
          onChange={(value) => hasLetterKeys.set(value === 'on')}
          options={[
            ['on', text.on],
            ['off', text.off],
          ]}
        />
        <p className="cap">{text.keysWhy}</p>
      </section>
    </Page>
  );
}
