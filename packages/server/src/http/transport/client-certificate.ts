import type { X509Certificate } from 'node:crypto';
import type { Principal } from '@themisdb/database';
import type { CertificateFolder } from '../../env/certificate-folder.ts';

/**
 * Maps a client certificate to its operator or user. Returns undefined for a node certificate, which is
 * not valid on the client port, and for a certificate that is revoked or was issued by the wrong
 * certificate authority.
 */
export function principalOf(
  certificate: X509Certificate,
  { current, isRevoked }: CertificateFolder,
): Principal | undefined {
  if (isRevoked(certificate.serialNumber)) return undefined;
  const identity = current.identify(certificate);
  if (identity === undefined || identity.kind === 'node') return undefined;
  const endsMs = Date.parse(certificate.validTo);
  const holder = { name: identity.name, certificate: certificate.serialNumber, endsMs };
  if (identity.kind === 'user') return { type: 'user', ...holder };
  return { type: 'operator', ...holder, capabilities: identity.capabilities };
}
