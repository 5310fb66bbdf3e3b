import type { PageEntry } from '../../routing/page-entry.ts';

export const statements: PageEntry = {
  path: 'statements',
  name: { en: 'Statements', de: 'Anweisungen' },
  icon: 'bolt',
  group: 'cluster',
  key: 'w',
  load: async () => (await import('./statements-page.tsx')).StatementsPage,
};
