import type { PageEntry } from '../../routing/page-entry.ts';

export const settings: PageEntry = {
  path: 'settings',
  name: { en: 'Settings', de: 'Einstellungen' },
  icon: 'settings',
  group: 'end',
  load: async () => (await import('./settings.tsx')).Settings,
};
