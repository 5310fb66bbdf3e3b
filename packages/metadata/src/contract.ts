/** A value with the revision that a compare-and-swap must name. */
export interface MetadataEntry {
  readonly value: string;
  /** An opaque value that changes with each write. A store that was wiped may reuse revisions. */
  readonly revision: string;
}

/**
 * A linearizable key-value store for strings. Keys and values are well-formed Unicode without U+0000.
 * Keys are not empty, and values are smaller than 1 MiB.
 *
 * Every call rejects with METADATA_UNAVAILABLE on a failure or timeout. A `put` that fails in this way may
 * have taken effect, or may still take effect later as long as the key has the `expected` revision. A `put`
 * that is refused because the revision differs has no effect.
 *
 * @example
 * const entry = await store.get('shards');
 * const revision = await store.put('shards', text, entry?.revision);
 * if (revision === undefined) retry(); // Another writer won.
 */
export interface MetadataStore {
  /** A description for messages, such as `etcd at host:port`. It never contains a password. */
  readonly description: string;
  get(key: string): Promise<MetadataEntry | undefined>;
  /**
   * Compare-and-swap: writes if the key has the revision `expected`, or is absent and `expected` is undefined.
   * Returns the new revision, or undefined if the write was refused.
   */
  put(key: string, value: string, expected: string | undefined): Promise<string | undefined>;
  close(): Promise<void>;
}
