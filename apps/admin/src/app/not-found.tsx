import type { ReactElement } from 'react';
import { Empty } from '../components/states.tsx';
import { useWords } from '../i18n/language.ts';
import { pathTo } from '../routing/address.ts';
import { Link } from '../routing/link.tsx';
import { Page } from '../shell/page.tsx';

const words = {
  en: { title: 'No such page', why: 'The console has no page at this address.', back: 'Overview' },
  de: {
    title: 'Seite nicht gefunden',
    why: 'Unter dieser Adresse hat die Konsole keine Seite.',
    back: 'Übersicht',
  },
};

export function NotFound(): ReactElement {
  const { title, why, back } = useWords(words);
  return (
    <Page title={title}>
      <Empty title={title} why={why}>
        <Link className="btn" href={pathTo([])}>
          {back}
        </Link>
      </Empty>
    </Page>
  );
}
