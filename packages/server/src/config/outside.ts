import { themisError } from '@themisdb/protocol';
import { isLoopbackHost } from './loopback.ts';
import type { ServerConfig } from './server-config.ts';

/** Checks the settings that name other sites: pages that may call, and the issuer of tokens. CONFIG_INVALID. */
export function checkOutside({ origins, oidc }: Pick<ServerConfig, 'origins' | 'oidc'>): void {
  const odd = origins.find(
    (one) => !/^https?:[^*]+$/.test(one) || !URL.canParse(one) || new URL(one).origin !== one,
  );
  if (odd !== undefined) {
    throw invalid(
      `origins: ${JSON.stringify(odd)} is no origin; write it as browsers do, such as https://app.example.com or http://localhost:5173, without * or a slash at the end`,
    );
  }
  if ((oidc.issuer === '') !== (oidc.audience === '')) {
    throw invalid(
      'give both oidc.issuer and oidc.audience, so that tokens for other services are refused',
    );
  }
  if (oidc.issuer !== '' && !isSafeUrl(oidc.issuer)) {
    throw invalid(`oidc.issuer: ${JSON.stringify(oidc.issuer)} must be an https address`);
  }
}

/** Whether nobody on the network can change what comes from this address. */
export function isSafeUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname } = new URL(text);
  return protocol === 'https:' || (protocol === 'http:' && isLoopbackHost(hostname));
}

function invalid(message: string): Error {
  return themisError('CONFIG_INVALID', { message });
}
