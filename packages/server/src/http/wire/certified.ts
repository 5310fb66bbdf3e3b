import type { X509Certificate } from 'node:crypto';
import type { Principal } from '@themisdb/database';
import type { CertificateFolder } from '../../env/certificate-folder.ts';

/**
 * The operator or user whose certificate a client has shown. Undefined for certificates of nodes, which
 * have no business at this port, and for those that were revoked or that the right authority did not issue.
 */
export function principalOf(
  certificate: X509Certificate,
  { current, isRevoked }: CertificateFolder,
): Principal | undefined {
  if (isRevoked(certificate.serialNumber)) return undefined;
  const identity = current.identify(certificate);
  if (identity === undefined || identity.kind === 'node') return undefined;
  const holder = { name: identity.name, certificate: certificate.serialNumber };
  if (identity.kind === 'user') return { type: 'user', ...holder };
  return { type: 'operator', ...holder, capabilities: identity.capabilities };
}
