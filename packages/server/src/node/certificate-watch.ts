import type { AuditTrail, AuthState } from '@themisdb/auth';
import type { CertificateFolder } from '../env/certificate-folder.ts';

/**
 * Applies the cluster's revocations to this node's TLS connections, and audits handshakes and new
 * certificates.
 */
export function watchCertificates(
  certificates: CertificateFolder,
  { access, audit }: { readonly access: AuthState; readonly audit: AuditTrail },
): void {
  certificates.isRevokedByCluster = (serial) => access.snapshot.isRevoked(serial);
  certificates.onHandshake = ({ remoteAddress: address }, who) => {
    if (who === undefined) audit.count('MTLS_CONNECTION_FAILED', { address });
    else audit.count('MTLS_CONNECTION_SUCCESS', { who, address });
  };
  let known = certificates.current.serial;
  // Certificates are issued offline, so a node can only audit one when it is installed.
  certificates.onChange(({ serial }) => {
    if (serial !== known) audit.count('CERTIFICATE_ISSUED', { serial_number: serial });
    known = serial;
  });
}
