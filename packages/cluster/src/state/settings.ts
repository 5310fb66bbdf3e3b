/** The manager's settings. The configuration reference describes them under `cluster`. */
export interface ManagerSettings {
  readonly replicas: number;
  readonly replaceAfterMs: number;
  readonly moveLatencyMs: number;
  readonly hotRequestsPerSecond: number;
  readonly autoReshard: 'off' | 'growth' | 'all';
  readonly shardBytesMax: number;
  readonly wholeBytesMax: number;
}
