import type { PageEntry } from '../../routing/page-entry.ts';

export const sizes: PageEntry = {
  path: 'sizes',
  name: { en: 'Sizes', de: 'Größen' },
  icon: 'node',
  group: 'cluster',
  key: 'd',
  load: async () => (await import('./sizes-page.tsx')).SizesPage,
};
