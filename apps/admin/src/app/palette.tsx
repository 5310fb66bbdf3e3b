import Dialog from '@mui/material/Dialog';
import { useColorScheme } from '@mui/material/styles';
import { useEffect, useMemo, useRef, useState, type KeyboardEvent, type ReactElement } from 'react';
import { Icon } from '../theme/icon.tsx';
import { pages } from '../pages/index.ts';
import { useStore } from '../lib/store.ts';
import { collectionIcon, useAllCollections } from '../server/collections.ts';
import { setLanguage, useLanguage, useWords } from '../i18n/language.ts';
import { go, pathTo } from '../routing/address.ts';
import { openDialog } from '../shell/keys.ts';
import { builderShown } from '../shell/preferences.ts';
import { search, type PaletteEntry } from './search.ts';
import { documentPagePath } from '../routing/document-path.ts';
import { shownName } from '@themisdb/protocol';

const words = {
  en: {
    label: 'Search or run',
    do: 'Actions',
    go: 'Go to',
    find: 'Find',
    nothing: 'No matches. Paste a URN to open its document.',
    choose: 'choose',
    urn: 'a URN opens its document',
    dark: 'Switch to dark',
    light: 'Switch to light',
    language: 'Auf Deutsch anzeigen',
    keys: 'Show keyboard shortcuts',
    document: 'Open the document',
    build: 'Build a query with a form',
    plan: 'Plan a move',
  },
  de: {
    label: 'Suchen oder ausführen',
    do: 'Aktionen',
    go: 'Gehen zu',
    find: 'Finden',
    nothing: 'Keine Treffer. Eine URN öffnet das zugehörige Dokument.',
    choose: 'wählen',
    urn: 'eine URN öffnet ihr Dokument',
    dark: 'Dunkles Design',
    light: 'Helles Design',
    language: 'Show in English',
    keys: 'Tastenkürzel anzeigen',
    document: 'Dokument öffnen',
    build: 'Abfrage per Formular erstellen',
    plan: 'Verschiebung planen',
  },
};

export function Palette(): ReactElement {
  const isOpen = useStore(openDialog) === 'palette';
  const { label } = useWords(words);
  return (
    <Dialog
      open={isOpen}
      onClose={() => openDialog.set(undefined)}
      transitionDuration={0}
      slotProps={{
        paper: { className: 'dialog palette', 'aria-label': label, 'aria-labelledby': undefined },
      }}
      sx={{ '& .MuiDialog-container': { alignItems: 'flex-start', pt: '12vh' } }}
    >
      {isOpen && <Search />}
    </Dialog>
  );
}

function Search(): ReactElement {
  const text = useWords(words);
  const [wanted, setWanted] = useState('');
  const [chosen, setChosen] = useState(0);
  const all = usePaletteEntries();
  const found = useMemo(() => {
    const place = documentPagePath(wanted);
    const open: PaletteEntry[] =
      place === undefined
        ? []
        : [
            {
              group: 'find',
              icon: 'braces',
              title: text.document,
              hint: wanted,
              run: () => go(place),
            },
          ];
    return [...search(all, wanted), ...open];
  }, [all, wanted, text]);
  const run = (finding: PaletteEntry | undefined): void => {
    if (finding === undefined) return;
    openDialog.set(undefined);
    finding.run();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === 'Enter') run(found[chosen]);
    else if (step !== undefined && found.length > 0) {
      event.preventDefault();
      setChosen((chosen + step + found.length) % found.length);
    }
  };
  return (
    <>
      <div className="in">
        <Icon name="search" />
        <input
          autoFocus
          role="combobox"
          aria-label={text.label}
          aria-expanded="true"
          aria-controls="findings"
          aria-activedescendant={found.length === 0 ? undefined : `finding-${chosen}`}
          placeholder={text.label}
          value={wanted}
          onChange={(event) => {
            setWanted(event.target.value);
            setChosen(0);
          }}
          onKeyDown={onKeyDown}
        />
        <kbd>Esc</kbd>
      </div>
      {found.length === 0 && <p className="pane dim">{text.nothing}</p>}
      <Findings found={found} chosen={chosen} onRun={run} />
      <div className="ft">
        <span className="cap">
          <kbd>↑</kbd> <kbd>↓</kbd> {text.choose}
        </span>
        <span className="cap">{text.urn}</span>
      </div>
    </>
  );
}

interface FindingsProps {
  readonly found: readonly PaletteEntry[];
  readonly chosen: number;
  readonly onRun: (finding: PaletteEntry) => void;
}

function Findings({ found, chosen, onRun }: FindingsProps): ReactElement {
  const text = useWords(words);
  const list = useRef<HTMLDivElement>(null);
  useEffect(() => {
    list.current?.querySelector('[aria-selected="true"]')?.scrollIntoView({ block: 'nearest' });
  }, [chosen, found]);
  return (
    <div ref={list} className="findings" id="findings" role="listbox" aria-label={text.label}>
      {(['do', 'go', 'find'] as const).map((group) => {
        const members = found.filter((finding) => finding.group === group);
        if (members.length === 0) return null;
        return (
          <div key={group} role="group" aria-labelledby={`group-${group}`}>
            <span role="presentation" className="finding-group" id={`group-${group}`}>
              {text[group]}
            </span>
            {members.map((finding) => {
              const at = found.indexOf(finding);
              return (
                <div
                  key={at}
                  id={`finding-${at}`}
                  className="finding"
                  role="option"
                  aria-selected={at === chosen}
                  onClick={() => onRun(finding)}
                >
                  <Icon name={finding.icon} />
                  <span className="cut">
                    {finding.title} <span className="dim">{finding.hint}</span>
                  </span>
                </div>
              );
            })}
          </div>
        );
      })}
    </div>
  );
}

/** Returns the palette's entries: actions, pages, and the namespace's collections. */
function usePaletteEntries(): readonly PaletteEntry[] {
  const text = useWords(words);
  const language = useLanguage();
  const { collections } = useAllCollections();
  const { mode, systemMode, setMode } = useColorScheme();
  return useMemo(() => {
    const isDark = (mode === 'system' ? systemMode : mode) === 'dark';
    const deeds: PaletteEntry[] = [
      {
        group: 'do',
        icon: isDark ? 'sun' : 'moon',
        title: isDark ? text.light : text.dark,
        also: 'theme',
        run: () => setMode(isDark ? 'light' : 'dark'),
      },
      {
        group: 'do',
        icon: 'settings',
        title: text.language,
        also: 'language sprache english deutsch german',
        run: () => setLanguage(language === 'de' ? 'en' : 'de'),
      },
      {
        group: 'do',
        icon: 'query',
        title: text.build,
        run: () => {
          builderShown.set(true);
          go(pathTo(['query']));
        },
      },
      {
        group: 'do',
        icon: 'move',
        title: text.plan,
        also: 'split merge rebalance',
        run: () => go(pathTo(['moves'], { plan: 'rebalance' })),
      },
      { group: 'do', icon: 'help', title: text.keys, run: () => openDialog.set('keys') },
    ];
    const places = pages.map((page): PaletteEntry => ({
      group: 'go',
      icon: page.icon,
      title: page.name[language],
      also: page.name.en,
      run: () => go(pathTo(page.path === '' ? [] : [page.path])),
    }));
    const found = collections.map((collection): PaletteEntry => ({
      group: 'go',
      icon: collectionIcon(collection),
      title: shownName(collection),
      hint: collection.namespace,
      run: () => go(pathTo(['browse', collection.namespace, collection.name])),
    }));
    return [...deeds, ...places, ...found];
  }, [text, language, collections, mode, systemMode, setMode]);
}
