import type { PageEntry } from '../../routing/page-entry.ts';

export const access: PageEntry = {
  path: 'access',
  name: { en: 'Access', de: 'Zugang' },
  icon: 'users',
  group: 'security',
  key: 'a',
  load: async () => (await import('./access-page.tsx')).AccessPage,
};
