import type { MetadataStore } from '../contract.ts';
import { badUrl } from './errors.ts';
import { EtcdMetadata } from './etcd-metadata.ts';
import { parseEtcdUrl } from './etcd-url.ts';
import { PostgresMetadata } from './postgres-metadata.ts';

export interface MetadataOptions {
  /** The timeout of one call in milliseconds, including the time to connect. */
  readonly timeoutMs: number;
}

/**
 * Opens an etcd or PostgreSQL metadata store. It connects on the first call and reconnects after a failure.
 *
 * @param url An `etcd://`, `etcds://` or `postgres://` URL.
 * @throws CONFIG_INVALID if the URL is malformed.
 * @example
 * const store = openMetadata('etcd://10.0.0.1:2379,10.0.0.2:2379', { timeoutMs: 5000 });
 */
export function openMetadata(url: string, { timeoutMs }: MetadataOptions): MetadataStore {
  if (/^etcds?:\/\//.test(url)) return new EtcdMetadata(parseEtcdUrl(url), timeoutMs);
  if (/^postgres(ql)?:\/\//.test(url)) return new PostgresMetadata(url, timeoutMs);
  const scheme = /^\w+:\/\//.exec(url)?.[0];
  throw badUrl(
    `must begin with etcd://, etcds:// or postgres://${scheme ? `, not ${scheme}` : ''}`,
  );
}
