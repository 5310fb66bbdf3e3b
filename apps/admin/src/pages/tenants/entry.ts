import type { PageEntry } from '../../routing/page-entry.ts';

export const tenants: PageEntry = {
  path: 'tenants',
  name: { en: 'Tenants', de: 'Mandanten' },
  icon: 'users',
  group: 'cluster',
  key: 'n',
  load: async () => (await import('./tenants-page.tsx')).TenantsPage,
};
