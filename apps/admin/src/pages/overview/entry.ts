import type { PageEntry } from '../../routing/page-entry.ts';

export const overview: PageEntry = {
  path: '',
  name: { en: 'Overview', de: 'Übersicht' },
  icon: 'home',
  key: 'o',
  isMain: true,
  load: async () => (await import('./overview.tsx')).Overview,
};
