import type { PageEntry } from '../../routing/page-entry.ts';

export const backups: PageEntry = {
  path: 'backups',
  name: { en: 'Backups', de: 'Sicherungen' },
  icon: 'backup',
  group: 'cluster',
  key: 'u',
  load: async () => (await import('./backups-page.tsx')).BackupsPage,
};
