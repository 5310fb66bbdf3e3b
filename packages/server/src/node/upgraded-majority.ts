import type { Env } from '@themisdb/base';
import type { ClusterNodes, ClusterState } from '@themisdb/cluster';

const checkMs = 50;
const firstWarningMs = 2000;
const warningMs = 30_000;

/**
 * Resolves when a majority of the cluster's members, including this node, run a release with which this one can talk. A node
 * migrates its folder only then, so one that was upgraded alone can still go back to its previous release.
 */
export async function untilMajorityIsUpgraded(
  { clock, timers, log }: Pick<Env, 'clock' | 'timers' | 'log'>,
  nodes: ClusterNodes,
  state: ClusterState | undefined,
): Promise<void> {
  // A node that still waits to form a cluster, or to be added to one, has no data.
  if (nodes.lacksIdentity) return;
  const outsiders = [...(state?.leaving ?? []), ...(state?.joining ?? [])];
  const members = nodes.ids.filter((id) => id === nodes.nodeId || !outsiders.includes(id));
  const isUpgraded = (id: number): boolean =>
    id === nodes.nodeId || nodes.peerOf(id)?.channel?.peer.clusterUuid === nodes.clusterUuid;
  for (let warnAtMs = clock.monotonicMs() + firstWarningMs; ; await timers.sleep(checkMs)) {
    const missing = members.filter((id) => !isUpgraded(id));
    if (2 * missing.length < members.length) return;
    if (clock.monotonicMs() < warnAtMs) continue;
    warnAtMs += warningMs;
    log.write(
      'warn',
      'this release cannot run beside the one that wrote the data folder: stop all nodes, and start them with this release. The folder stays unchanged until a majority of them runs it',
      { waitingFor: missing },
    );
  }
}
