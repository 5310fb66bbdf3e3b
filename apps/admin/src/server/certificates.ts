import type { UseQueryResult } from '@tanstack/react-query';
import { dayMs } from '../i18n/format.ts';
import { useResponse } from './api.ts';

export interface Certificate {
  readonly kind: 'root' | 'authority' | 'node' | 'operator' | 'user';
  readonly name: string;
  readonly cluster?: string;
  readonly serial_number: string;
  readonly expires: string;
  readonly sha256: string;
  readonly alternative_names: readonly string[];
  readonly capabilities?: readonly string[];
  readonly is_revoked: boolean;
  readonly pem: string;
}

export interface WithCertificates {
  readonly certificates: readonly Certificate[];
}

/** A certificate that expires within this many days needs attention. */
export const soonDays = 30;

export function useCertificates(isEnabled = true): UseQueryResult<WithCertificates> {
  return useResponse('/api/admin/pki/certificates', { everyMs: 10_000, isEnabled });
}

export function daysLeft({ expires }: Certificate): number {
  return (Date.parse(expires) - Date.now()) / dayMs;
}

/** Returns the unrevoked certificates, sorted by expiry. */
export function byExpiry(certificates: readonly Certificate[]): Certificate[] {
  return certificates
    .filter(({ is_revoked }) => !is_revoked)
    .sort((a, b) => Date.parse(a.expires) - Date.parse(b.expires));
}

export function holderOf({ kind, name }: Certificate): string {
  return kind === 'node' ? `node-${name}` : name;
}
