import type { PageEntry } from '../../routing/page-entry.ts';

export const audit: PageEntry = {
  path: 'audit',
  name: { en: 'Audit', de: 'Audit-Log' },
  icon: 'audit',
  group: 'security',
  key: 'l',
  load: async () => (await import('./audit-page.tsx')).AuditPage,
};
