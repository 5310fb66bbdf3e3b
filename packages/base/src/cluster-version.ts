/**
 * The cluster version decides which log commands, messages and formats may be written. A build reads everything
 * from `oldest` to `newest`, but writes only what the cluster's active version allows. Builds of two consecutive
 * versions can therefore run side by side, until an operator finalizes the upgrade.
 *
 * To introduce something that the previous release cannot read, add it to `introducedIn` with the version that is
 * being developed, and check `mayUse` wherever it is written. See docs/internals/releasing.md.
 */
export const clusterVersions = { oldest: 1, newest: 2 } as const;

const introducedIn = {
  /** The log command that deletes all keys with a prefix. */
  deletePrefix: 2,
  /** Shard calls that carry a trace context. */
  tracedShardCalls: 2,
  /** Definitions made by SQL, whose constraints an older build would ignore. */
  sqlDefinitions: 2,
  /** The shard calls for locks, and write sets with locks or with both a schema step and writes. */
  locks: 2,
} as const;

/** The cluster version as one node knows it. */
export interface ClusterVersion {
  readonly active: number;
}

/** Whether all nodes of the cluster can read the feature. Without a cluster version, the newest one applies. */
export function mayUse(
  { clusterVersion }: { readonly clusterVersion?: ClusterVersion | undefined },
  feature: keyof typeof introducedIn,
): boolean {
  return (clusterVersion?.active ?? clusterVersions.newest) >= introducedIn[feature];
}
