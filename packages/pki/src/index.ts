export {
  authorityFiles,
  authorityNames,
  clientFiles,
  makeAuthorities,
  nodeFiles,
  openAuthorities,
  type Authorities,
  type Files,
} from './cluster-files.ts';
export { EphemeralCipher } from './ephemeral-cipher.ts';
export { FieldCipher, type FieldLocation } from './field-cipher.ts';
export { identityOf, isIdentityName, isIssuedBy, uriOf, type Identity } from './identity.ts';
export {
  decryptKey,
  derSignature,
  encryptKey,
  issue,
  keyText,
  makeAuthority,
  revocationList,
  type Certified,
  type RevokedCertificate,
  type ExternalKey,
  type IssueOptions,
} from './issue.ts';
export { RootKeys, type RootKeyName } from './root-keys.ts';
export { normalSerial, readCertificates, readRevokedSerials } from './pem.ts';
export { nodeProfileError, nodeProfile, shardNumberOf, type Profile } from './profile.ts';
