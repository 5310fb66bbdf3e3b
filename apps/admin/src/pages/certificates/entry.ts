import type { PageEntry } from '../../routing/page-entry.ts';

export const certificates: PageEntry = {
  path: 'certificates',
  name: { en: 'Certificates', de: 'Zertifikate' },
  icon: 'certificate',
  group: 'security',
  key: 'z',
  load: async () => (await import('./certificates-page.tsx')).CertificatesPage,
};
