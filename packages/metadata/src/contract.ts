export interface MetadataEntry {
  readonly value: string;
  /** Opaque, and new with each write. A store that was emptied may use a revision again. */
  readonly revision: string;
}

/**
 * Texts under keys. Both are well-formed Unicode without U+0000; keys are not empty, values stay below 1 MiB.
 *
 * All calls are linearizable. A failure or timeout is METADATA_UNAVAILABLE. A `put` that failed so may have
 * taken effect, or may still take it while `expected` holds. A `put` that was refused has had no effect.
 */
export interface MetadataStore {
  /** For messages, such as `etcd at host:port`. It never holds a password. */
  readonly description: string;
  get(key: string): Promise<MetadataEntry | undefined>;
  /**
   * Compare-and-swap: writes if the key has the revision `expected`, or is absent and `expected` is undefined.
   * Returns the new revision, or undefined if the write was refused.
   */
  put(key: string, value: string, expected: string | undefined): Promise<string | undefined>;
  close(): Promise<void>;
}
