import { useColorScheme } from '@mui/material/styles';
import type { ReactElement, ReactNode } from 'react';
import { Icon } from '../theme/icon.tsx';
import { useWords } from '../i18n/language.ts';
import { Account } from './account.tsx';
import { keyLabel, openDialog } from './keys.ts';

const words = {
  en: {
    find: 'Search or run',
    toDark: 'Switch to dark',
    toLight: 'Switch to light',
  },
  de: {
    find: 'Suchen oder ausführen',
    toDark: 'Dunkles Design',
    toLight: 'Helles Design',
  },
};

interface TopBarProps {
  readonly title: string;
  readonly place: ReactNode;
  readonly actions: ReactNode;
}

export function TopBar({ title, place, actions }: TopBarProps): ReactElement {
  const text = useWords(words);
  return (
    <header className="top">
      <h1>{title}</h1>
      {place !== undefined && <div className="crumb">{place}</div>}
      <div className="grow" />
      {actions}
      <button className="find" onClick={() => openDialog.set('palette')}>
        <Icon name="search" />
        <span>{text.find}</span> <kbd>{keyLabel('Ctrl K')}</kbd>
      </button>
      <ThemeButton toDark={text.toDark} toLight={text.toLight} />
      <Account />
    </header>
  );
}

function ThemeButton({
  toDark,
  toLight,
}: {
  readonly toDark: string;
  readonly toLight: string;
}): ReactElement {
  const { mode, systemMode, setMode } = useColorScheme();
  const isDark = (mode === 'system' ? systemMode : mode) === 'dark';
  return (
    <button
      className="btn quiet ic hide-s"
      aria-label={isDark ? toLight : toDark}
      title={isDark ? toLight : toDark}
      onClick={() => setMode(isDark ? 'light' : 'dark')}
    >
      <Icon name={isDark ? 'sun' : 'moon'} />
    </button>
  );
}
