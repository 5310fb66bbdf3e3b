import type { PageEntry } from '../../routing/page-entry.ts';

export const query: PageEntry = {
  path: 'query',
  name: { en: 'Query', de: 'Abfrage' },
  icon: 'query',
  group: 'data',
  key: 'q',
  isMain: true,
  load: async () => (await import('./query-page.tsx')).QueryPage,
};
