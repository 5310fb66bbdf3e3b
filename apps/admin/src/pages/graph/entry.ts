import type { PageEntry } from '../../routing/page-entry.ts';

export const graph: PageEntry = {
  path: 'graph',
  name: { en: 'Graph', de: 'Graph' },
  icon: 'graph',
  group: 'data',
  key: 'g',
  load: async () => (await import('./graph-page.tsx')).GraphPage,
};
