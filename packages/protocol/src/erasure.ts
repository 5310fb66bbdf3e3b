/** The effect of an erasure on one collection. */
export interface ErasureEffect {
  readonly collection: string;
  /** Rows, documents, edges or series. */
  readonly removed: number;
  /** Rows that had been deleted before, and that only the history still had. */
  readonly already_deleted: number;
  /** Rows that stay, without their reference. */
  readonly cleared: number;
  /** In a dry run: the first keys of the removed rows, if the caller may read them. */
  readonly keys?: readonly string[] | undefined;
}

/** The result of a dry run. */
export interface ErasurePreview {
  readonly namespace: string;
  readonly collection: string;
  readonly effects: readonly ErasureEffect[];
  readonly warnings: readonly string[];
}

export interface ErasureSummary extends ErasurePreview {
  readonly id: string;
  /** The HMAC-SHA-256 of the given key, with `id` as the secret, in hexadecimal. */
  readonly key_hash: string;
  readonly requested_by: string;
  readonly erased_at: string;
}

/** A chain of backups that began before an erasure. */
export interface ErasureBackup {
  readonly target: string;
  readonly chain: string;
  /** When the present schedule is expected to have removed it. Null if nothing removes it. */
  readonly kept_until: string | null;
  /** Set if the cluster cannot reach the target, which gets the erasure only with its next `themisdb backup`. */
  readonly awaits_list?: boolean | undefined;
}

/** Of a target that the cluster cannot reach, a receipt names this many of the oldest chains. */
export const downloadedChainsMax = 100;

/** A reader that may have a copy of the erased data. */
export interface ErasureFollower {
  readonly kind: 'feed' | 'slot' | 'standby';
  readonly name: string;
  /** Whether it has not confirmed the removal. Readers of the change feed confirm nothing, so they lack this attribute. */
  readonly is_lagging?: boolean | undefined;
}

export interface ErasureReceipt extends ErasureSummary {
  readonly completed_at: string;
  /** The nodes that have purged their files. */
  readonly nodes: readonly number[];
  readonly backups: readonly ErasureBackup[];
  readonly followers: readonly ErasureFollower[];
}

export interface SignedReceipt {
  readonly receipt: ErasureReceipt;
  /** A compact JWS whose payload is the receipt. */
  readonly signed: string;
  /** The cluster's key for receipts, as a JWK. */
  readonly public_key: Readonly<Record<string, string>>;
}

/** While an erasure is `erasing`, the history still has the rows, and while it is `purging`, the files do. */
export type ErasureStatus =
  | ({ readonly state: 'erasing' | 'purging' } & ErasureSummary)
  | ({ readonly state: 'done' } & ErasureSummary & SignedReceipt);
