import { parseGroupRule } from '@themisdb/auth';
import { themisError } from '@themisdb/protocol';
import { isLoopbackHost } from './loopback.ts';
import type { ServerConfig } from './server-config.ts';

/**
 * Validates the settings that refer to other sites: CORS origins, the OIDC issuer, the audit and trace collectors
 * and the metadata store.
 *
 * @throws CONFIG_INVALID
 */
export function checkExternalUrls({
  origins,
  oidc,
  audit,
  tracing,
  certs,
  cluster,
}: Pick<ServerConfig, 'origins' | 'oidc' | 'audit' | 'tracing' | 'certs' | 'cluster'>): void {
  const odd = origins.find(
    (one) => !/^https?:[^*]+$/.test(one) || !URL.canParse(one) || new URL(one).origin !== one,
  );
  if (odd !== undefined) {
    throw invalid(
      `origins: ${JSON.stringify(odd)} is not an origin; write it as browsers do, such as https://app.example.com or http://localhost:5173, without * or a trailing slash`,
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
  if (audit.url !== '' && (!isSafeUrl(audit.url) || /^[^/]*\/\/[^/]*@/.test(audit.url)))
    throw invalid(
      'audit.url must be an https address without credentials; put them in audit.authorizationFile',
    );
  if (tracing.url !== '' && (!isUrl(tracing.url) || /^[^/]*\/\/[^/]*@/.test(tracing.url)))
    throw invalid(
      'tracing.url must be an address such as http://localhost:4318/v1/traces, without credentials; put them in OTEL_EXPORTER_OTLP_HEADERS',
    );
  const claim = oidc.require.find((one) => !/^[^=\s]+=\S+$/.test(one));
  if (claim !== undefined)
    throw invalid(
      `oidc.require: ${JSON.stringify(claim)} must be claim=value, such as scope=themisdb`,
    );
  for (const rule of oidc.groups) parseGroupRule(rule);
  if (oidc.groups.length > 0 && oidc.issuer === '') throw invalid('oidc.groups needs oidc.issuer');
  if (certs !== '' && isPlainOverNetwork(cluster.metadata))
    throw invalid(
      'cluster.metadata: with certs, a store on another machine needs TLS: use etcds://, or postgres://…?sslmode=verify-full',
    );
}

function isPlainOverNetwork(url: string): boolean {
  const [, hosts = '', query] =
    /^(?:etcd|postgres|postgresql):\/\/(?:[^/?]*@)?([^/?]*)[^?]*(.*)/.exec(url) ?? [];
  const parameters = new URLSearchParams(query);
  if (parameters.getAll('sslmode').at(-1) === 'verify-full') return false;
  // An empty host or a path means a local Unix socket.
  const isHere = (host: string): boolean =>
    /^($|\/|%2F)/i.test(host) || isLoopbackHost(host.replace(/:\d+$/, ''));
  return ![...hosts.split(','), ...parameters.getAll('host')].every(isHere);
}

export function isUrl(text: string): boolean {
  return /^https?:$/.test(URL.canParse(text) ? new URL(text).protocol : '');
}

/** Whether responses from this URL are safe from tampering: it uses HTTPS or a loopback address. */
export function isSafeUrl(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname } = new URL(text);
  return protocol === 'https:' || (protocol === 'http:' && isLoopbackHost(hostname));
}

function invalid(message: string): Error {
  return themisError('CONFIG_INVALID', { message });
}
