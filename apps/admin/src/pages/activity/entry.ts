import type { PageEntry } from '../../routing/page-entry.ts';

export const activity: PageEntry = {
  path: 'activity',
  name: { en: 'Activity', de: 'Aktivität' },
  icon: 'activity',
  group: 'cluster',
  key: 'y',
  load: async () => (await import('./activity-page.tsx')).ActivityPage,
};
