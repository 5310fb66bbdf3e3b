import type { PageEntry } from '../../routing/page-entry.ts';

export const browse: PageEntry = {
  path: 'browse',
  name: { en: 'Browse', de: 'Inhalt' },
  icon: 'table',
  group: 'data',
  key: 'b',
  isMain: true,
  load: async () => (await import('./browse-page.tsx')).BrowsePage,
};
