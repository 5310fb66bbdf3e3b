import type { PageEntry } from '../../routing/page-entry.ts';

export const series: PageEntry = {
  path: 'series',
  name: { en: 'Series', de: 'Zeitreihen' },
  icon: 'series',
  group: 'data',
  key: 't',
  load: async () => (await import('./series-page.tsx')).SeriesPage,
};
