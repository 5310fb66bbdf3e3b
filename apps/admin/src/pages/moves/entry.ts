import type { PageEntry } from '../../routing/page-entry.ts';

export const moves: PageEntry = {
  path: 'moves',
  name: { en: 'Moves', de: 'Verschiebungen' },
  icon: 'move',
  group: 'cluster',
  key: 'm',
  load: async () => (await import('./moves-page.tsx')).MovesPage,
};
