import type { PageEntry } from '../../routing/page-entry.ts';

export const vectors: PageEntry = {
  path: 'vectors',
  name: { en: 'Vectors', de: 'Vektoren' },
  icon: 'vector',
  group: 'data',
  key: 'v',
  load: async () => (await import('./vectors-page.tsx')).VectorsPage,
};
