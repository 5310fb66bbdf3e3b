/** A connection of a PostgreSQL client. Times are in ISO 8601. */
export interface SessionBody {
  /** Unique in the cluster. */
  readonly pid: number;
  readonly node: number;
  readonly namespace: string;
  readonly user: string;
  readonly application: string;
  readonly address?: string | undefined;
  readonly state: 'active' | 'idle' | 'idle in transaction' | 'idle in transaction (aborted)';
  readonly started: string;
  readonly state_changed: string;
  readonly transaction_started?: string | undefined;
  readonly transaction_ms?: number | undefined;
  readonly query_started?: string | undefined;
  /** The beginning of the running statement, or else of the last one. */
  readonly query: string;
  /** How far a large statement has come, such as "40000 rows written". */
  readonly progress?: string | undefined;
  readonly waiting_for?: 'row lock' | 'table lock' | 'advisory lock' | undefined;
  /** The process IDs of the sessions in the way. A request without a session has the ID 0. */
  readonly blocked_by: readonly number[];
}

/** The response of `GET /api/admin/sessions`. */
export interface SessionsBody {
  readonly sessions: readonly SessionBody[];
  /** The nodes that did not respond. */
  readonly unreachable: readonly number[];
}

/** A live query on one node. Subscriptions share it if they have the same credential, text and parameters. */
export interface LiveQueryBody {
  readonly node: number;
  readonly namespace: string;
  readonly user: string;
  /** Without its literals and parameters. */
  readonly query: string;
  readonly subscriptions: number;
  readonly runs: number;
  readonly total_ms: number;
  readonly memory_bytes: number;
}

/** The response of `GET /api/admin/live`. */
export interface LiveQueriesBody {
  readonly queries: readonly LiveQueryBody[];
  readonly unreachable: readonly number[];
}
