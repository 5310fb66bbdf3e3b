import type { PageEntry } from '../../routing/page-entry.ts';

export const metrics: PageEntry = {
  path: 'metrics',
  name: { en: 'Metrics', de: 'Metriken' },
  icon: 'metrics',
  group: 'cluster',
  key: 'x',
  load: async () => (await import('./metrics-page.tsx')).MetricsPage,
};
