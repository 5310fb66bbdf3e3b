import type { PageEntry } from '../../routing/page-entry.ts';

export const shards: PageEntry = {
  path: 'shards',
  name: { en: 'Shards', de: 'Shards' },
  icon: 'ring',
  group: 'cluster',
  key: 'c',
  isMain: true,
  load: async () => (await import('./shards-page.tsx')).ShardsPage,
};
