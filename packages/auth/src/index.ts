export { entryOf, AuditCheck, type AuditEntry, type AuditHead } from './audit/audit-chain.ts';
export { matchesFilter, type AuditFilter } from './audit/audit-filter.ts';
export { RowAudit } from './audit/row-audit.ts';
export { AuditForwarder } from './audit/audit-forwarder.ts';
export { AuditHeads } from './audit/audit-heads.ts';
export { AuditLog, auditEvents, type AuditEvent, type AuditDetails } from './audit/audit-log.ts';
export { MemoryFile } from './audit/memory-file.ts';
export { Authenticator, type AuthenticatorOptions } from './authenticator.ts';
export { parseGroupRule } from './methods/group-roles.ts';
export { ssoUserName } from './methods/group-users.ts';
export { LoginThrottle } from './methods/login-throttle.ts';
export type { Credential } from './methods/method.ts';
export { makePassword } from './methods/password-hash.ts';
export { boundScramMechanism, scramMechanism } from './methods/scram.ts';
export { limitToRouter } from './state/router-limits.ts';
export {
  invalidSignature,
  verifySignedRequest,
  mustBeFresh,
  contentDigestOf,
  type VerifiedRequest,
  audienceOf,
  type Trust,
  type SignedRequest,
} from './signed-requests/verify-signed-request.ts';
export type {
  RevocationRecord,
  TokenGroups,
  TokenRecord,
  UserRecord,
} from './state/auth-records.ts';
export { AuthState } from './state/auth-state.ts';
export { mayRevoke, type AuthRecord } from './state/auth-records.ts';
export { AuthStore } from './state/auth-store.ts';
export { isGranted, type SentQuery } from './state/query-grants.ts';
export { isSignedToken } from './state/signed-tokens.ts';
export { homeKey } from './state/home-key.ts';
export { RequestsPerSecond, UserTraffic, type RequestLimit } from './user-traffic.ts';
export { Users, type IssuedToken } from './users.ts';
export type { AuditTrail } from './audit/audit-log.ts';
