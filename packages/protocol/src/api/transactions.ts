export interface TransactionBeginRequest {
  readonly isolation?: 'serializable' | 'snapshot';
  readonly read_only?: boolean;
  /** Idle time after which the transaction is rolled back. */
  readonly timeout_ms?: number;
  /** Id of an attempt that failed with WRITE_CONFLICT. The new attempt gets retry priority. */
  readonly retry_of?: string;
  /**
   * Routes the transaction to the leader of the shard with this shard key value. This is only a hint,
   * and does not filter rows.
   */
  readonly shard_key?: string | number;
}

export interface TransactionResponse {
  readonly id: string;
  /** `unknown`: a commit was started, and it is not known whether it succeeded. */
  readonly state: 'open' | 'committed' | 'rolled-back' | 'expired' | 'lost' | 'unknown';
  readonly read_only: boolean;
  readonly read_timestamp: string;
  readonly writes: number;
  /** ISO 8601. For an open transaction, the time at which it is rolled back if it stays idle. */
  readonly expires?: string;
  /** Only after a commit. */
  readonly commit_timestamp?: string;
}
