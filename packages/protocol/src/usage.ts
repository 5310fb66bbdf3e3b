/** The response of GET /api/admin/usage. */
export interface UsageBody {
  /** Sorted by name. */
  readonly namespaces: readonly NamespaceUsage[];
  /** The nodes that did not respond. */
  readonly unreachable: readonly number[];
}

/** The counters are sums over the nodes, each since its start. */
export interface NamespaceUsage {
  readonly namespace: string;
  /** The rows and indexes of one replica, without old versions. */
  readonly bytes: number;
  /** The open connections of PostgreSQL clients. */
  readonly connections: number;
  readonly requests: number;
  readonly request_ms: number;
  /** The requests and connections that a limit has refused. */
  readonly refused: number;
  readonly limits: {
    readonly disk_bytes?: number | undefined;
    readonly connections?: number | undefined;
    readonly requests_per_second?: number | undefined;
    readonly runtime_ms?: number | undefined;
  };
}
