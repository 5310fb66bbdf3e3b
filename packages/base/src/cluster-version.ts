/**
 * The cluster version decides which log commands, messages and formats may be written. A build reads everything
 * from `oldest` to `newest`, but writes only what the cluster's active version allows. Builds of two consecutive
 * versions can therefore run side by side, until an operator finalizes the upgrade. A folder below `oldest` is migrated
 * when it opens, which needs all nodes of the earlier build to have stopped.
 *
 * To introduce something that the previous release cannot read, define a `VersionGate` with the version that is being
 * developed, and check `mayUse` wherever it is written. See docs/internals/releasing.md.
 */
export const clusterVersions = { oldest: 2, newest: 2 } as const;

/** The cluster version as one node knows it. */
export interface ClusterVersion {
  readonly active: number;
}

/** A format that older releases cannot read. */
export interface VersionGate {
  readonly introducedIn: number;
}

/** Whether all nodes of the cluster can read the feature. Without a cluster version, the newest one applies. */
export function mayUse(
  { clusterVersion }: { readonly clusterVersion?: ClusterVersion | undefined },
  feature: VersionGate,
): boolean {
  return (clusterVersion?.active ?? clusterVersions.newest) >= feature.introducedIn;
}
