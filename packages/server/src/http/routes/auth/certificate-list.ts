import { collatorOf } from '@themisdb/base';
import type { X509Certificate } from 'node:crypto';
import { identityOf } from '@themisdb/pki';
import { z } from 'zod';
import type { CertificateFolder } from '../../../env/certificate-folder.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const listed = z
  .object({
    kind: z.enum(['root', 'authority', 'node', 'operator', 'user']),
    name: z.string(),
    cluster: z.string().optional().meta({ description: 'Absent for an authority.' }),
    serial_number: z.string(),
    expires: z.string(),
    sha256: z.string(),
    alternative_names: z.array(z.string()),
    capabilities: z.array(z.string()).readonly().optional(),
    is_revoked: z.boolean(),
    pem: z.string(),
  })
  .meta({ id: 'Certificate' });

type Listed = z.infer<typeof listed>;

export const certificateListRoutes: readonly Route[] = [
  defineRoute({
    tag: 'access',
    method: 'GET',
    path: '/api/admin/pki/certificates',
    permission: 'server:manage',
    runs: here,
    summary: 'List the certificates that the node holds or has seen since startup.',
    description:
      'Certificates are issued offline, so a certificate that was never presented to this node is not listed. Only the most recently presented certificate of each holder is shown.',
    responses: {
      200: {
        description:
          'The root, then each certificate authority followed by the certificates it issued. Empty on a server without certificates.',
        schema: z.object({ certificates: z.array(listed) }),
      },
    },
    errors: [],
    handle: ({ services: { certificates } }) =>
      json(200, { certificates: certificates === undefined ? [] : listOf(certificates) }),
  }),
];

/** The serial numbers of the certificates that the node holds or has seen. */
export function knownSerials(folder: CertificateFolder): string[] {
  return listOf(folder).map((each) => each.serial_number);
}

function listOf({ current, peerCertificates: shown, isRevoked }: CertificateFolder): Listed[] {
  const describe = (
    certificate: X509Certificate,
    {
      kind,
      name,
      cluster,
      capabilities,
    }: Pick<Listed, 'kind' | 'name' | 'cluster' | 'capabilities'>,
  ): Listed => ({
    kind,
    name,
    cluster,
    capabilities,
    serial_number: certificate.serialNumber,
    expires: new Date(certificate.validTo).toISOString(),
    sha256: certificate.fingerprint256,
    alternative_names: certificate.subjectAltName?.split(', ') ?? [],
    is_revoked: isRevoked(certificate.serialNumber),
    pem: certificate.toString(),
  });
  const issued = [current.own, ...shown]
    .flatMap((certificate) => {
      const identity = identityOf(certificate);
      return identity === undefined ? [] : describe(certificate, identity);
    })
    .sort((a, b) => collatorOf('en-u-kn')!(a.name, b.name));
  return [
    ...current.roots.map((root) => describe(root, { kind: 'root', name: 'root' })),
    ...Object.entries(current.authorities).flatMap(([kind, authorities]) => [
      ...authorities.map((one) => describe(one, { kind: 'authority', name: `${kind}s` })),
      ...issued.filter((certificate) => certificate.kind === kind),
    ]),
  ];
}
