import type { PageEntry } from '../../routing/page-entry.ts';

export const search: PageEntry = {
  path: 'search',
  name: { en: 'Search', de: 'Volltextsuche' },
  icon: 'search',
  group: 'data',
  key: 'e',
  load: async () => (await import('./search-page.tsx')).SearchPage,
};
