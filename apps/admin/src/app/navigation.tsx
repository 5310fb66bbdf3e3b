import type { ReactElement } from 'react';
import { Icon, Logo } from '../theme/icon.tsx';
import type { PageEntry } from '../routing/page-entry.ts';
import { pages } from '../pages/index.ts';
import { useTopology } from '../server/topology.ts';
import { useWords } from '../i18n/language.ts';
import { pathTo } from '../routing/address.ts';
import { openDialog } from '../shell/keys.ts';
import { Link } from '../routing/link.tsx';

const words = {
  en: {
    data: 'Data',
    cluster: 'Cluster',
    security: 'Security',
    main: 'Main',
    more: 'More',
    local: 'local',
    docs: 'Documentation',
  },
  de: {
    data: 'Daten',
    cluster: 'Cluster',
    security: 'Sicherheit',
    main: 'Hauptnavigation',
    more: 'Mehr',
    local: 'lokal',
    docs: 'Dokumentation',
  },
};

interface CurrentPage {
  readonly current: PageEntry | undefined;
}

export function Navigation({ current }: CurrentPage): ReactElement {
  const text = useWords(words);
  const name = useTopology().data?.cluster_id ?? text.local;
  const entries = (group: PageEntry['group']): ReactElement[] =>
    pages
      .filter((page) => page.group === group)
      .map((page) => <Entry key={page.path} page={page} isCurrent={page === current} />);
  return (
    <nav className="nav" aria-label={text.main}>
      <Link className="brand" href={pathTo([])} aria-label={`ThemisDB, ${name}`}>
        <Logo />
        <span className="t grow cut">{name}</span>
      </Link>
      {entries(undefined)}
      {(['data', 'cluster', 'security'] as const).map((group) => (
        <Group key={group} title={text[group]}>
          {entries(group)}
        </Group>
      ))}
      <div className="grow" />
      <a className="n" href="/docs/" target="_blank" rel="noreferrer" title={text.docs}>
        <Icon name="help" />
        <span className="t">{text.docs}</span>
      </a>
      {entries('end')}
    </nav>
  );
}

function Group({
  title,
  children,
}: {
  readonly title: string;
  readonly children: ReactElement[];
}): ReactElement | null {
  if (children.length === 0) return null;
  return (
    <>
      <hr />
      <span className="nav-group">{title}</span>
      {children}
    </>
  );
}

function Entry({
  page,
  isCurrent,
}: {
  readonly page: PageEntry;
  readonly isCurrent: boolean;
}): ReactElement {
  const name = useWords(page.name);
  return (
    <Link
      className="n"
      href={pathTo(page.path === '' ? [] : [page.path])}
      aria-current={isCurrent ? 'page' : undefined}
      title={name}
    >
      <Icon name={page.icon} />
      <span className="t">{name}</span>
    </Link>
  );
}

/** The tab bar on phones. Other pages are reached through the command palette. */
export function TabBar({ current }: CurrentPage): ReactElement {
  const text = useWords(words);
  return (
    <nav className="tabbar" aria-label={text.main}>
      {pages
        .filter((page) => page.isMain === true)
        .map((page) => (
          <Entry key={page.path} page={page} isCurrent={page === current} />
        ))}
      <button onClick={() => openDialog.set('palette')}>
        <Icon name="menu" />
        {text.more}
      </button>
    </nav>
  );
}
