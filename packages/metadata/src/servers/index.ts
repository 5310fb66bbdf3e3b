import type { MetadataStore } from '../contract.ts';
import { badUrl } from './errors.ts';
import { EtcdMetadata } from './etcd-metadata.ts';
import { parseEtcdUrl } from './etcd-url.ts';
import { PostgresMetadata } from './postgres-metadata.ts';

export interface MetadataOptions {
  /** The time limit of one call, with connecting. */
  readonly timeoutMs: number;
}

/** Connects at the first call, and again after a failure. Throws CONFIG_INVALID for a bad URL. */
export function openMetadata(url: string, { timeoutMs }: MetadataOptions): MetadataStore {
  if (/^etcds?:\/\//.test(url)) return new EtcdMetadata(parseEtcdUrl(url), timeoutMs);
  if (/^postgres(ql)?:\/\//.test(url)) return new PostgresMetadata(url, timeoutMs);
  const scheme = /^\w+:\/\//.exec(url)?.[0];
  throw badUrl(
    `must begin with etcd://, etcds:// or postgres://${scheme ? `, not ${scheme}` : ''}`,
  );
}
