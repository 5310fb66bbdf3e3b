import type { PageEntry } from '../../routing/page-entry.ts';

export const schema: PageEntry = {
  path: 'schema',
  name: { en: 'Schema', de: 'Schema' },
  icon: 'schema',
  group: 'data',
  key: 's',
  load: async () => (await import('./schema-page.tsx')).SchemaPage,
};
