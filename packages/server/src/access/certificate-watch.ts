import type { AuditLog } from '../audit/audit-log.ts';
import type { CertificateFolder } from '../env/certificate-folder.ts';
import type { Access } from './access.ts';

/** Tells the certificates of a node what the cluster has revoked, and the audit log what happens with them. */
export function watchCertificates(
  certificates: CertificateFolder,
  { access, audit }: { readonly access: Access; readonly audit: AuditLog },
): void {
  certificates.isRevokedByOrder = (serial) => access.book.isRevoked(serial);
  certificates.onHandshake = ({ remoteAddress: address }, who) => {
    if (who === undefined) audit.count('MTLS_CONNECTION_FAILED', { address });
    else audit.count('MTLS_CONNECTION_SUCCESS', { who, address });
  };
  let known = certificates.current.serial;
  // Certificates are issued away from the nodes, so a node learns of one when it gets it.
  certificates.onChange(({ serial }) => {
    if (serial !== known) audit.count('CERTIFICATE_ISSUED', { serial_number: serial });
    known = serial;
  });
}
